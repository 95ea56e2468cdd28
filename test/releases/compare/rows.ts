// The rows of all tables.
import { CLIENT_ROWS } from "./client/rows.ts";
import { COURSE_ROWS } from "./course/rows.ts";
import { MEMBER_ROWS } from "./members/rows.ts";
import type { Row } from "./row.ts";

export const ROWS: readonly Row[] = [...MEMBER_ROWS, ...CLIENT_ROWS, ...COURSE_ROWS];
