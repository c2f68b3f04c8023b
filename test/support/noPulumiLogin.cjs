// Hides the developer's login from a real `pulumi` on the PATH, so that no unit test makes it contact Pulumi Cloud.
const { join } = require("node:path");

delete process.env.PULUMI_ACCESS_TOKEN;
delete process.env.PULUMI_BACKEND_URL;
process.env.PULUMI_CREDENTIALS_PATH = join(__dirname, "../../node_modules/.cache/no-pulumi-login");
