/** Returns the version in the tag of an image reference, or undefined if the tag contains no version. */
export function tagOf(image: string): string | undefined {
  const name = image.replace(/@sha256:[0-9a-f]+$/, "");
  return versionIn(/:([^:/]+)$/.exec(name)?.[1] ?? "");
}

/**
 * Extracts the version from an image tag. A suffix that a mirror adds is dropped (2.4.0-corp1 gives 2.4.0),
 * but a pre-release suffix is kept (2.4.0-rc1). A commit hash or a build number, such as 7c4a3f0 or 812, is
 * not a version.
 */
export function versionIn(text: string): string | undefined {
  return /^v?(\d+(?:\.\d+)+(?:-(?:alpha|beta|rc|dev)[.\d]*)?|\d(?=$|-))/.exec(text)?.[1];
}
