import { USE_STAND_IN } from "../../rehearsal/argoCd/controller";
import { executablesOnPath } from "../../rehearsal/tools/locate";
import { LIGHT_LOAD } from "../../rehearsal/load/clientLoad";
import { provesWay } from "../support/rehearsedRun";

process.env[LIGHT_LOAD] = "1";

const LANDED = [
  "the whole migration took one commit",
  "automatic sync stayed off until that commit was merged (F69)",
  "at the end, the Application is Synced and has its original sync policy",
  "every acknowledged write is readable",
  "every read showed the write that was acknowledged before it",
];
/** Only the real Argo CD has an app of apps, so this claim also shows that no stand-in was used. */
const REAL = [
  ...LANDED,
  "the app of apps kept its automatic sync, and stayed Synced while its child was paused",
];
const ROLLED_BACK = [
  "the rollback needed no commit",
  "after the rollback, the Application is Synced and has its original sync policy",
];

const hasMicromamba = executablesOnPath("micromamba").length > 0;
const reason = hasMicromamba ? "" : " (SKIPPED: micromamba is not on PATH)";

(hasMicromamba ? describe : describe.skip)(`with the real Argo CD${reason}`, () => {
  provesWay("of delivery argocd", "--keys 20 --delivery argocd", [
    ...REAL,
    "no request failed outside the cutover",
  ]);
  provesWay(
    "of delivery argocd whose first cutover fails, and that is then killed in each stage",
    "--keys 20 --delivery argocd --failed-cutover --kill --probe http --failures none",
    [
      ...REAL,
      ...ROLLED_BACK,
      "--undo-on-failure returned a failed cutover to file storage, with every acknowledged write",
    ],
  );
});

describe("with the stand-in for Argo CD", () => {
  before(() => void (process.env[USE_STAND_IN] = "1"));
  after(() => void delete process.env[USE_STAND_IN]);
  provesWay("of delivery argocd", "--keys 20 --delivery argocd --probe http --failures none", LANDED);
  provesWay("of delivery external", "--keys 20 --delivery external", [
    "at the end, the Application is Synced and has its original sync policy",
  ]);
});
