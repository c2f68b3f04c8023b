// The entry point of `npm run docs`, which writes all generated pages.
import { COMMANDS_PAGE } from "./commandsDoc.ts";
import { CONFIG_PAGE } from "./configDoc.ts";
import { CHECKS_PAGE, CODES_PAGE } from "./hazardsDoc.ts";
import { writePages, type Page } from "./markdown.ts";
import { STEPS_PAGE } from "./stepsDoc.ts";

export const PAGES: readonly Page[] = [COMMANDS_PAGE, CONFIG_PAGE, STEPS_PAGE, CHECKS_PAGE, CODES_PAGE];

if (import.meta.main) void writePages(...PAGES);
