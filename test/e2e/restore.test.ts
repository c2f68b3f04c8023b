import { provesWay } from "../support/rehearsedRun";

provesWay(
  "of one node on Raft, restored from its snapshot and then hardened to a transit seal (hazards F23, F29)",
  "--keys 20 --seed restored --hook once --carry restore --replicas 1 --harden transit",
  [
    "the snapshot of the stopped store was restored, and the stored key unseals it",
    "every read showed the write that was acknowledged before it",
    "during stage harden, every read showed the write that was acknowledged before it",
  ],
);
