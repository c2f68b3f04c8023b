import { reaches } from "../../../config/configSchema.ts";
import { notApplicable, type Check } from "../check.ts";
import { isDown, hasLeftOldStore, isPastStage, migrationIn } from "../../derived/progress.ts";

/**
 * Wraps a check of something that the followers need. The check runs from the first preview on, so that the
 * user learns of a problem before the cutover leaves a single node on Raft. It does not block a cutover that
 * has begun, and it no longer applies once the followers have been added.
 */
export function withFollowersDue(judge: Check["judge"]): Check["judge"] {
  return (state, config) => {
    if (isDown(state)) return notApplicable("the cutover is under way");
    if (!hasLeftOldStore(state)) return judge(state, config);
    if (!reaches(config.stage, "replicas"))
      return notApplicable("this check runs again before stage replicas");
    const last = `follower-${config.replicas - 1}`;
    const added = migrationIn(state).step(last).hasPassed;
    return added || isPastStage(state, "replicas")
      ? notApplicable("the followers have been added")
      : judge(state, config);
  };
}
