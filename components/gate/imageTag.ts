/** The version that an image's tag names, or undefined. */
export function tagOf(image: string): string | undefined {
  const name = image.replace(/@sha256:[0-9a-f]+$/, "");
  return versionIn(/:([^:/]+)$/.exec(name)?.[1] ?? "");
}

/**
 * Without what a mirror adds, such as 2.4.0-corp1; but 2.4.0-rc1 is another version than 2.4.0. A commit hash or a build
 * number, such as 7c4a3f0 or 812, is not a version.
 */
export function versionIn(text: string): string | undefined {
  return /^v?(\d+(?:\.\d+)+(?:-(?:alpha|beta|rc|dev)[.\d]*)?|\d(?=$|-))/.exec(text)?.[1];
}
