import { down } from "../../rehearsal/cluster/cluster";
import { LIGHT_LOAD } from "../../rehearsal/load/clientLoad";
import { provesWay } from "../support/rehearsedRun";

process.env[LIGHT_LOAD] = "1";

const SAME_SEAL = "each server has the same seal as the source server";

provesWay(
  "of a source whose key shares people hold, killed in each stage (hazards F1, F24)",
  "--keys 100 --seal people:5/3 --kill --probe http --failures none",
  [SAME_SEAL],
);

provesWay(
  "of a plain Helm release whose key shares people hold, rolled back from stage cutover without its writes (hazards F67, F68)",
  "--keys 20 --delivery helm --release bao --probe exec --seal people:5/3 --rollback cutover --failures none",
  [SAME_SEAL, "the rollback lost nothing that the file storage had"],
);

provesWay(
  "of a source whose key shares are in a local file, rolled back from stage replicas (hazards F24, F67)",
  "--keys 20 --seal file:5/3 --rollback replicas",
  [SAME_SEAL, "the rollback lost nothing that the file storage had"],
);

provesWay(
  "of a source that a second OpenBao unseals, rolled back from stage replicas (hazards F24, F67, F68)",
  "--keys 100 --seal transit --rollback replicas --probe http",
  [SAME_SEAL, "the rollback lost nothing that the file storage had"],
);

provesWay(
  "that goes back from stage verify with every write, killed in each step of that way (hazard F67)",
  "--keys 20 --rollback verify --way keep-writes --kill --probe http --failures none",
  [
    "an entry whose name is too long for file storage is refused before any server stops, and is reported by its id only",
    "the rollback (keep-writes) kept every acknowledged write",
  ],
);

provesWay(
  "of a source on Raft that goes back to one node (hazard F67)",
  "--keys 20 --carry none --rollback replicas --way one-node --failures none",
  ["the rollback (one-node) kept every acknowledged write"],
);

describe("on a new cluster, which has one node", () => {
  before(() => down(console.log));
  provesWay("of a move to one server", "--keys 20 --replicas 1", [SAME_SEAL]);
});
