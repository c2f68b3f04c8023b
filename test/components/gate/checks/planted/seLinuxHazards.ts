import type { PlantedHazard } from "./plantedHazard.ts";

export const seLinuxHazards: readonly PlantedHazard[] = [
  {
    check: "selinux-level",
    title: "nodes that may enforce SELinux, while the server and the Jobs share no SELinux level (F22)",
    plant: (fixture) =>
      fixture.patch("/api/v1/nodes/node-1", { status: { nodeInfo: { osImage: "Rocky Linux 9.5" } } }),
    found: /nodes run Rocky Linux 9\.5/,
  },
  {
    check: "selinux-enforced",
    title: "a server on Bottlerocket without an SELinux level (F22)",
    plant: (fixture) =>
      fixture.patch("/api/v1/nodes/node-0", { status: { nodeInfo: { osImage: "Bottlerocket OS 1.16.1" } } }),
    found: /nodes run Bottlerocket/,
  },
];
