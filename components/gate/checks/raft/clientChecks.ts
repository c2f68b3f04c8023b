import {
  DISABLE_STANDBY_READS,
  DISABLE_STANDBY_READS_LINE,
  losesSettingInMerge,
} from "../../../openbao/config/standbyReads.ts";
import {
  acceptStandbyReads,
  addSetting,
  LOST_IN_MERGE,
  useOneConfigFile,
} from "../../availability/staleReads.ts";
import { tagOf } from "../../../openbao/imageTag.ts";
import { hasValuesAheadOfStop, isPastOldServer, server0 } from "../../derived/progress.ts";
import { valueOr } from "../../read/observed.ts";
import { fail, judgeExisting, judgeObserved, notApplicable, pass, shortList, type Check } from "../check.ts";
import { advertiseCoveredName, uncoveredHost } from "./leaderAddress.ts";
import { applyValues, restartServer } from "../shared/remedyParts.ts";

/** Checks that clients get from several servers what they have got from the single one. */
export const clientChecks: readonly Check[] = [
  {
    id: "standby-reads",
    stage: "cutover",
    hazard: {
      ids: ["F112"],
      loss: "from OpenBao 2.5 on, a standby answers reads with old data. A client may miss its own latest write, and can then overwrite that write without an error",
    },
    severity: "block",
    waivable: true,
    isAnnounced: true,
    examines: `the setting ${DISABLE_STANDBY_READS} in the server config, the number of config files, and the version of OpenBao`,
    judge: (state, config) => {
      const expected = "standbys that forward every read to the leader";
      if (config.standbyReads) return notApplicable("the config key standbyReads is true");
      if (isPastOldServer(state)) return notApplicable("the old server has been stopped");
      return judgeObserved(state.serverConfig, expected, (server) => {
        if (server === undefined)
          return notApplicable("the server config was not found (see check server-config)");
        if (server.standbyReads === "allowed")
          return notApplicable(`the server config sets ${DISABLE_STANDBY_READS} to false`);
        if (server.standbyReads === "not-set" && hasValuesAheadOfStop(state))
          return notApplicable("a Raft config without the setting is applied already");
        // The migration methods restore and reseed keep the Raft config that the user has written.
        const isOnRaft = state.method.startsEmpty && valueOr(state.release, undefined)?.mode === "raft";
        const image = valueOr(state.statefulSet, undefined)?.image ?? "";
        const version = tagOf(image) ?? server0(state)?.seal.version;
        if (server.files.length > 0 && config.replicas > 1 && losesSettingInMerge(version))
          return fail(
            `${LOST_IN_MERGE}, and this server also reads ${shortList(server.files.map(({ path }) => path))}`,
            expected,
            [
              ...useOneConfigFile(),
              applyValues(config),
              ...restartServer(config, state),
              ...acceptStandbyReads(config),
            ],
          );
        if (isOnRaft && server.standbyReads === "not-set")
          return fail(
            `the server is on Raft already, and its config lacks ${DISABLE_STANDBY_READS}`,
            expected,
          );
        return pass(
          `the Raft config will have ${DISABLE_STANDBY_READS_LINE}, so that clients read their own writes`,
          expected,
        );
      });
    },
    remedy: (config, _now, state) => [
      ...addSetting(config, state !== undefined && valueOr(state.nextPod, undefined)?.isJson === true),
      `${applyValues(config)} The migration restarts the server anyway.`,
      ...acceptStandbyReads(config),
    ],
  },
  {
    id: "leader-address",
    stage: "cutover",
    hazard: {
      ids: ["F113"],
      loss: 'at each change of leader, also in stage verify, requests can fail for a few seconds with "x509: certificate is valid for ...". The Go client does not retry them',
    },
    severity: "warn",
    waivable: true,
    followersOnly: true,
    examines: "BAO_API_ADDR in the pod template, compared with the names in the first server's certificate",
    judge: (state, config) => {
      const expected = "a certificate that covers the address which each server advertises";
      const names = server0(state)?.certificateNames;
      if (names === undefined) return notApplicable("no server has presented a certificate");
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, ({ apiAddress = "" }) => {
        const host = uncoveredHost(apiAddress, names, config);
        return host === undefined
          ? pass(apiAddress || "the address is not in the pod template", expected)
          : fail(
              `while the leader changes, clients are redirected to ${host}, which the certificate does not cover`,
              expected,
            );
      });
    },
    remedy: (config, _now, state) => advertiseCoveredName(config, state && server0(state)?.certificateNames),
  },
];
