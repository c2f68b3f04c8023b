// The releases of OpenBao to which this program leads its users after the migration, and their images.
import { isAtLeast } from "../../text/version.ts";

/** The newest release that this program is tested with. OpenBao fixes only its newest minor version. */
export const CURRENT_RELEASE = "2.7.4";
export const CURRENT_MINOR = "2.7";
/** The last release that has both the built-in seals and their plugins. */
export const LAST_WITH_BUILT_IN_SEALS = "2.6.6";

const OFFICIAL_IMAGE = /^(?:(?:quay|ghcr|docker)\.io\/)?openbao\/openbao(?:-[a-z-]+)?$/;
const HSM_IMAGE = /(?<=(?:^|\/)openbao)-hsm(?=(?:-ubi)?$)/;

export function getsFixes(version: string): boolean {
  return isAtLeast(version, CURRENT_MINOR);
}

/**
 * Returns true if the tokens that Kubernetes auth has issued on one version cannot be renewed on the other. From 2.6.4 and
 * 2.7.1 on, a renewal needs the JWT of the login, which no earlier release has stored. So no release in between helps.
 */
export function endsKubernetesRenewals(from: string, to: string): boolean {
  const needsJwt = (version: string): boolean =>
    isAtLeast(version, "2.7.1") || (isAtLeast(version, "2.6.4") && !isAtLeast(version, "2.7"));
  return !needsJwt(from) && needsJwt(to);
}

/** @param mounts the paths of the mounts of Kubernetes auth, or undefined if they are not known */
export function renewalWarning(mounts: string | undefined): string {
  const tokens =
    mounts === undefined
      ? "If you use Kubernetes auth, its present tokens"
      : `The present tokens of ${mounts}`;
  return `${tokens} cannot be renewed after the upgrade, and no version in between avoids that. They work until they expire, so restart each client that does not log in again by itself.`;
}

export interface NextImage {
  /** The image's name with its registry, and without a tag. */
  readonly name: string;
  /** True if the present image is one for HSMs, which 2.7 no longer has. */
  readonly replacesHsm: boolean;
  /** False if the user mirrors or builds the image. */
  readonly isOfficial: boolean;
}

/** Returns the image in the same registry that has this version. */
export function nextImage(image: string, version: string): NextImage {
  const present = image.replace(/@.*$/, "").replace(/:[^:/]*$/, "");
  const name = getsFixes(version) ? present.replace(HSM_IMAGE, "") : present;
  return { name, replacesHsm: name !== present, isOfficial: OFFICIAL_IMAGE.test(name) };
}
