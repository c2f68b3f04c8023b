import { LandRefusal } from "../../run/landRefusal.ts";
import { Refused } from "../../run/step.ts";
import { remedyOf } from "../../config/remedy.ts";

/**
 * Runs `work`, which uses the Git checkout, and converts a `LandRefusal` into a `Refused` with the code
 * `hazard`. Other errors pass through.
 */
export async function convertLandRefusal<T>(hazard: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof LandRefusal) throw new Refused(error.message, hazard, remedyOf(error));
    throw error;
  }
}
