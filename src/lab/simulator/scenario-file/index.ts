// Scenario files, read and written. They have an index of their own: only who needs them loads what checks them.
export {
  type ExpectedOutcome,
  formatScenarioFile,
  isExpected,
  parseScenarioFile,
  type ScenarioFile,
  ScenarioFileError,
} from "./scenario-file.ts";
