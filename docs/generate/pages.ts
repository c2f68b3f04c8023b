// The entry point of `npm run docs`, which writes all generated pages.
import { COMMANDS_PAGE } from "./commandsDoc";
import { CONFIG_PAGE } from "./configDoc";
import { CHECKS_PAGE, CODES_PAGE } from "./hazardsDoc";
import { writePages, type Page } from "./markdown";
import { STEPS_PAGE } from "./stepsDoc";

export const PAGES: readonly Page[] = [COMMANDS_PAGE, CONFIG_PAGE, STEPS_PAGE, CHECKS_PAGE, CODES_PAGE];

if (require.main === module) void writePages(...PAGES);
