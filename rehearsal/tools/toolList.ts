import { TEST_BUILD_VERSION } from "../../components/run/evidence/testBuild.ts";
import { anyVersion, between, exactly, sameMinor, type VersionFit } from "./versionFit.ts";

/**
 * Describes a tool that is built from the Go module in rehearsal/tools/go/<module>, which pins the version of
 * each dependency.
 */
export interface GoSource {
  readonly kind: "go";
  readonly module: string;
  readonly packages: readonly string[];
  /** Linker flags beyond -s -w. */
  readonly ldflags: string;
  /** A file from a Go dependency that must be copied next to the package's main.go before the build. */
  readonly besideMain?: { readonly module: string; readonly path: string };
  /** A folder from a Go dependency that is copied next to the built binary, under the name `as`. */
  readonly keepFolder?: { readonly module: string; readonly path: string; readonly as: string };
  /** Changes to Go dependencies, at most one for each module. The build makes them in a copy of the module. */
  readonly insertions?: readonly Insertion[];
}

/** Text that is inserted into a file of a Go dependency, behind the only occurrence of `after`. */
export interface Insertion {
  readonly module: string;
  readonly path: string;
  readonly after: string;
  readonly text: string;
}

/** Describes a tool that is installed with apt-get, which requires root. */
export interface DebianSource {
  readonly kind: "debian";
  readonly package: string;
}

/** Describes a tool that is replaced by a stand-in from this checkout if the real tool is not installed. */
export interface StandInSource {
  readonly kind: "stand-in";
}

/** A resource plugin of Pulumi, in the version that the npm package of the same name asks for. */
export interface PulumiPlugin {
  readonly name: string;
  readonly version: string;
}

/** Describes one tool that the rehearsal needs, and how it can be obtained. */
export interface ToolPart {
  readonly name: string;
  /** The version that is built if no accepted version is found on the machine. */
  readonly version: string;
  readonly binaries: readonly string[];
  readonly source: GoSource | DebianSource | StandInSource;
  /**
   * The tool's conda-forge package. If micromamba is on PATH, the package is downloaded instead of building
   * the tool. `binary` is the name of the tool's only binary in the package, if it has another name here.
   */
  readonly conda?: { readonly package: string; readonly version: string; readonly binary?: string };
  /** The versions that are accepted if the user has already installed the tool. */
  readonly fit: VersionFit;
  /**
   * The arguments that make the tool's first binary print its version. They are absent if it cannot print
   * one.
   */
  readonly versionArgs?: readonly string[];
  /** Folders to look in besides PATH. */
  readonly alsoIn?: readonly string[];
  /**
   * Folders to search instead of PATH. For example, the "bridge" on PATH is the program from iproute2, not
   * the CNI plugin.
   */
  readonly onlyIn?: readonly string[];
  /**
   * The name of another binary. If set, the user's installation of this tool is accepted only from the same
   * folder as that binary, and only if that binary's version is accepted.
   */
  readonly besideBinary?: string;
  /** The Pulumi plugin that this tool provides. Its folder in the user's Pulumi home is searched instead of PATH. */
  readonly plugin?: PulumiPlugin;
  /** Whether the binary must be statically linked, because it is copied into container images. */
  readonly staticOnly?: boolean;
  /** The build time in seconds on two cores, assuming that the tools earlier in the list have been built. */
  readonly buildSeconds?: number;
  /** Whether the tool is installed only when a caller requests it by name. */
  readonly optional?: boolean;
}

const SHARED = "shared";
const kubernetesVersion =
  "-X k8s.io/component-base/version.gitVersion=v1.34.4 -X k8s.io/component-base/version.gitMajor=1 -X k8s.io/component-base/version.gitMinor=34";
const kubeBinaries = ["kube-apiserver", "kubelet", "kube-controller-manager", "kube-scheduler", "kube-proxy"];
const pulumiVersionFlag = "-X github.com/pulumi/pulumi/sdk/v3/go/common/version.Version";
const kubernetesProvider = "github.com/pulumi/pulumi-kubernetes/provider/v4";
const kubernetesPlugin: PulumiPlugin = { name: "kubernetes", version: "4.34.2" };
/**
 * The Go module proxy has no provider newer than 4.25.0, so that release stands in for a plugin that cannot be
 * downloaded. Pulumi warns about a plugin that reports an older version than the one it has asked for.
 */
const kubernetesStandInVersion = `${kubernetesPlugin.version}+built-from-4.25.0`;

/**
 * The tools that are built from Go modules, in build order. The modules pin the same versions of their shared
 * dependencies, so those are compiled only once. Pulumi's language host and Kubernetes provider need
 * different Pulumi versions and have their own modules. Changing the flags invalidates Go's build cache,
 * which costs minutes.
 */
const goParts: readonly ToolPart[] = [
  {
    name: "kubernetes",
    version: "1.34.4",
    buildSeconds: 480,
    binaries: kubeBinaries,
    source: go(
      SHARED,
      kubeBinaries.map((name) => `k8s.io/kubernetes/cmd/${name}`),
      kubernetesVersion,
    ),
    // This package depends on kubernetes-node, which contains the kubelet and kube-proxy.
    conda: { package: "kubernetes-server", version: "1.34.3" },
    fit: sameMinor("1.34.4"),
    versionArgs: ["--version"],
  },
  {
    name: "openbao",
    version: "2.4.0",
    buildSeconds: 230,
    binaries: ["bao"],
    source: go(
      SHARED,
      ["github.com/openbao/openbao"],
      "-X github.com/openbao/openbao/version.fullVersion=2.4.0",
    ),
    // The version must match exactly, because it appears in the image tag and in the record of the passed
    // rehearsal that production checks. Another patch release would be reported under the wrong version.
    fit: exactly("2.4.0"),
    versionArgs: ["version"],
  },
  {
    name: "helm",
    version: "3.19.5",
    buildSeconds: 30,
    binaries: ["helm"],
    source: go(SHARED, ["helm.sh/helm/v3/cmd/helm"], "-X helm.sh/helm/v3/internal/version.version=v3.19.5"),
    conda: { package: "kubernetes-helm", version: "3.19.0" },
    // The stand-in of helm-controller passes --take-ownership, which came with 3.17.
    fit: between("3.17.0", "5"),
    versionArgs: ["version", "--short"],
  },
  {
    name: "coredns",
    version: "1.13.1",
    buildSeconds: 10,
    binaries: ["coredns"],
    source: go(SHARED, ["./coredns"], ""),
    fit: between("1.11.0", "2"),
    versionArgs: ["--version"],
  },
  {
    name: "pulumi",
    version: "3.259.0",
    buildSeconds: 220,
    binaries: ["pulumi"],
    source: go(SHARED, ["github.com/pulumi/pulumi/pkg/v3/cmd/pulumi"], `${pulumiVersionFlag}=v3.259.0`),
    fit: between("3.259.0", "4"),
    versionArgs: ["version"],
  },
  {
    name: "language-nodejs",
    version: "3.68.0",
    buildSeconds: 10,
    binaries: ["pulumi-language-nodejs"],
    source: go(
      "language-nodejs",
      ["github.com/pulumi/pulumi/sdk/v3/nodejs/cmd/pulumi-language-nodejs"],
      `${pulumiVersionFlag}=v3.68.0`,
    ),
    fit: anyVersion,
    besideBinary: "pulumi",
  },
  {
    name: "provider-kubernetes",
    version: kubernetesStandInVersion,
    buildSeconds: 40,
    binaries: ["pulumi-resource-kubernetes"],
    source: {
      ...go("provider-kubernetes", ["."], `-X main.version=${kubernetesStandInVersion}`),
      besideMain: { module: kubernetesProvider, path: "cmd/pulumi-resource-kubernetes/schema.json" },
    },
    fit: exactly(kubernetesPlugin.version),
    plugin: kubernetesPlugin,
  },
  {
    name: "kubectl",
    version: "1.34.4",
    binaries: ["kubectl"],
    source: go(SHARED, ["k8s.io/kubernetes/cmd/kubectl"], kubernetesVersion),
    conda: { package: "kubernetes-client", version: "1.34.3" },
    fit: between("1.30", "2"),
    versionArgs: ["version", "--client"],
  },
];

/** The name of the test build's binary in the cache. In an image, it is called bao. */
export const TEST_BUILD_BINARY = "bao-2.7";

/**
 * The test build of OpenBao 2.7. OpenBao's releases use the SDK and the API client of the same commit, but those two
 * modules are published only up to 2.7.1. The insertions let the server compile with them. The test build therefore
 * lacks their later fixes, and does not validate the name of a restored transit key.
 */
const testBuildPart: ToolPart = {
  name: "openbao-test-build",
  version: TEST_BUILD_VERSION,
  buildSeconds: 360,
  binaries: [TEST_BUILD_BINARY],
  source: {
    ...go(
      "openbao-2.7",
      ["github.com/openbao/openbao/v2"],
      `-X github.com/openbao/openbao/v2/internal/version.fullVersion=${TEST_BUILD_VERSION}`,
    ),
    insertions: [
      {
        module: "github.com/openbao/openbao/sdk/v2",
        path: "helper/keysutil/lock_manager.go",
        after: "backup string, force bool",
        text: ", _ func(string) error",
      },
      {
        module: "github.com/openbao/openbao/api/v2",
        path: "sys_mounts.go",
        after: "type MountConfigInput struct {",
        text: '\nCaseSensitiveAlias *bool `json:"case_sensitive_alias,omitempty"`',
      },
    ],
  },
  fit: exactly(TEST_BUILD_VERSION),
  onlyIn: [],
  optional: true,
};

/**
 * The Flux 2.7 controllers for `npm run rehearse -- --flux`. Each is stored with its
 * CustomResourceDefinitions.
 */
const fluxParts: readonly ToolPart[] = [
  fluxController("kustomize-controller", "1.7.3"),
  fluxController("source-controller", "1.7.3"),
];

/**
 * SOPS, which encrypts the keys of a newly initialised store for Git in `npm run rehearse -- --carry reseed
 * --sops`.
 */
const sopsPart: ToolPart = {
  name: "sops",
  version: "3.11.0",
  binaries: ["sops"],
  source: go("sops", ["github.com/getsops/sops/v3/cmd/sops"], ""),
  // SOPS can read standard input without a file name since version 3.10.
  fit: between("3.10.0", "4"),
  // Without --disable-version-check, SOPS queries the network for its latest version.
  versionArgs: ["--disable-version-check", "--version"],
  optional: true,
};

/** An external secrets plugin for OpenBao. Only the scenario `plugin` of the tests needs it. */
const notesPluginPart: ToolPart = {
  name: "notes-plugin",
  version: "1.0.0",
  binaries: ["notes-plugin"],
  source: go(SHARED, ["./notesplugin"], ""),
  fit: anyVersion,
  onlyIn: [],
  optional: true,
};

/** Argo CD and its cache. The package argocd-cli contains the controllers, too. */
const argoCdParts: readonly ToolPart[] = [
  condaOnly("argocd-cli", "3.4.3", "argocd"),
  {
    ...condaOnly("argocd-oldest", "3.1.9", "argocd-oldest"),
    conda: { package: "argocd-cli", version: "3.1.9", binary: "argocd" },
  },
  condaOnly("redis-server", "8.8.0", "redis-server"),
];

/** The programs of a platform that contract tests run on the files and manifests that this program writes. */
const platformParts: readonly ToolPart[] = [
  condaOnly("talosctl", "1.12.6", "talosctl"),
  condaOnly("kyverno-cli", "1.17.1", "kyverno"),
  {
    ...condaOnly("helm-four", "4.2.0", "helm-four"),
    conda: { package: "kubernetes-helm", version: "4.2.0", binary: "helm" },
  },
];

const debianParts: readonly ToolPart[] = [
  { ...debian("etcd-server", ["etcd"]), fit: between("3.4.0", "3.7"), versionArgs: ["--version"] },
  {
    ...debian("containerd", ["containerd", "containerd-shim-runc-v2", "ctr"]),
    // containerd 2 uses a different configuration format from the one that the rehearsal cluster writes.
    fit: between("1.6.0", "2"),
    versionArgs: ["--version"],
  },
  { ...debian("runc", ["runc"]), fit: between("1.1.0", "2"), versionArgs: ["--version"] },
  {
    ...debian("containernetworking-plugins", ["bridge", "host-local", "loopback", "portmap"]),
    onlyIn: ["/opt/cni/bin", "/usr/lib/cni"],
  },
  { ...debian("busybox-static", ["busybox"]), versionArgs: ["--help"], staticOnly: true },
  { ...debian("gawk", ["gawk"]), versionArgs: ["--version"], optional: true },
  { ...debian("conntrack", ["conntrack"]), versionArgs: ["--version"] },
  { ...debian("ipset", ["ipset"]), versionArgs: ["--version"] },
  { ...debian("iptables", ["iptables"]), versionArgs: ["--version"] },
  { ...debian("nftables", ["nft"]), versionArgs: ["--version"] },
  { ...debian("iproute2", ["ip"]) },
  { ...debian("socat", ["socat"]), versionArgs: ["-V"] },
  { ...debian("openssl", ["openssl"]), fit: between("1.1.1", "5"), versionArgs: ["version"] },
];

/**
 * GnuPG, with which the simulated key holders decrypt their key shares in `npm run rehearse -- --harden
 * shares:5/3`.
 */
const gpgPart: ToolPart = {
  ...debian("gnupg", ["gpg", "gpgconf", "gpg-agent"]),
  versionArgs: ["--version"],
  optional: true,
};

/**
 * Every tool, in the order in which missing tools are installed: first the Debian packages, which are quick,
 * and then the builds.
 */
export const toolList: readonly ToolPart[] = [
  ...debianParts,
  ...goParts,
  testBuildPart,
  ...fluxParts,
  ...argoCdParts,
  ...platformParts,
  sopsPart,
  notesPluginPart,
  gpgPart,
  {
    name: "provider-command",
    version: "1.2.1",
    binaries: ["pulumi-resource-command"],
    source: { kind: "stand-in" },
    fit: exactly("1.2.1"),
    plugin: { name: "command", version: "1.2.1" },
  },
];

/** The binaries of Flux itself. */
export const fluxBinaries: readonly string[] = fluxParts.flatMap((part) => part.binaries);

/**
 * The binaries that a rehearsal on the user's own cluster needs. The programs that run a node are not
 * included.
 */
export const clientBinaries: readonly string[] = [
  "pulumi",
  "pulumi-language-nodejs",
  "pulumi-resource-kubernetes",
  "pulumi-resource-command",
  "helm",
  "kubectl",
  "openssl",
];

/**
 * Returns the tool that provides a binary.
 * @throws Error if no tool provides it, which is a bug in the caller
 */
export function partOf(binary: string): ToolPart {
  const part = toolList.find((candidate) => candidate.binaries.includes(binary));
  if (!part) throw new Error(`"${binary}" is not listed in toolList.ts. This is a bug: add it there.`);
  return part;
}

/** Returns the plugin's folder, relative to a Pulumi home. */
export function pluginFolder({ name, version }: PulumiPlugin): string {
  return `plugins/resource-${name}-v${version}`;
}

function go(module: string, packages: readonly string[], ldflags: string): GoSource {
  return { kind: "go", module, packages, ldflags };
}

/**
 * Describes a Flux controller. It is never taken from PATH, because the binary and its
 * CustomResourceDefinitions must have the same version.
 */
function fluxController(name: string, version: string): ToolPart {
  const module = `github.com/fluxcd/${name}`;
  return {
    name,
    version,
    buildSeconds: 900,
    binaries: [name],
    source: {
      ...go(name, [module], ""),
      keepFolder: { module, path: "config/crd/bases", as: "crds" },
    },
    fit: exactly(version),
    onlyIn: [],
    optional: true,
  };
}

/** Describes a tool that comes only from conda-forge. If it cannot be downloaded, its callers do without it. */
function condaOnly(name: string, version: string, binary: string): ToolPart {
  return {
    name,
    version,
    binaries: [binary],
    source: { kind: "stand-in" },
    conda: { package: name, version },
    fit: exactly(version),
    onlyIn: [],
    optional: true,
  };
}

function debian(name: string, binaries: readonly string[]): ToolPart {
  return {
    name,
    version: "Debian's",
    binaries,
    source: { kind: "debian", package: name },
    fit: anyVersion,
    alsoIn: ["/usr/local/sbin", "/usr/sbin", "/sbin", "/usr/bin", "/bin"],
  };
}
