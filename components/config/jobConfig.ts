import { z } from "zod";

/** YAML and `pulumi config set` make a number of `cpu: 1`. */
const quantity = z.preprocess(
  (value) => (typeof value === "number" ? String(value) : value),
  z
    .string()
    .regex(/^\d{1,15}(?:\.\d{1,3})?(?:m|[kMGT]|[KMGT]i)?$/, "a quantity of Kubernetes, such as 500m or 2Gi"),
);

const amounts = z.strictObject({
  cpu: quantity.optional(),
  memory: quantity.optional(),
  "ephemeral-storage": quantity.optional(),
});

/** As a container's `resources`. */
export const jobResourcesSchema = z.strictObject({
  requests: amounts.optional(),
  limits: amounts.optional(),
});

export const trialSchema = z.strictObject({
  containers: z
    .array(z.string().regex(/^[a-z0-9][-a-z0-9]{0,62}$/, "the name of a container, such as kms-proxy"))
    .max(50)
    .describe(
      "the sidecars and init containers of the server that run in the trial; default: those that give it something",
    ),
});
