// The shrinking stage that resets each setting to its default unless the failure needs it.

import { defaultDatabase, defaultSettings } from "../scenario.ts";
import type { DatabaseSettings, RunSettings } from "../settings.ts";
import type { Search, ShrinkSteps } from "./search.ts";

/** The parts of the settings whose fields are tried one by one. */
const SECTIONS = ["raft", "network", "process", "clients"] as const;

/** Tries to reset all settings at once, then each section, and then each setting. */
export function* resetSettings(search: Search): ShrinkSteps<void> {
  const { raft, network, process, clocks } = defaultSettings;
  if (yield* attemptSettings(search, (settings) => ({ ...settings, raft, network, process, clocks }))) return;
  yield* attemptSettings(search, (settings) => ({ ...settings, clocks }));
  for (const section of SECTIONS) {
    const defaults = {
      ...defaultSettings[section],
      ...(section === "clients" && { count: search.best.settings.clients.count }),
    };
    if (yield* attemptSettings(search, (settings) => ({ ...settings, [section]: defaults }))) continue;
    for (const [name, value] of Object.entries(defaults)) {
      yield* attemptSettings(search, (settings) => ({
        ...settings,
        [section]: { ...settings[section], [name]: value },
      }));
    }
  }
  yield* resetDatabaseSettings(search);
  for (const id of Object.keys(search.best.settings.clocks)) {
    yield* attemptSettings(search, (settings) => {
      return {
        ...settings,
        clocks: Object.fromEntries(Object.entries(settings.clocks).filter(([other]) => other !== id)),
      };
    });
  }
}

function* resetDatabaseSettings(search: Search): ShrinkSteps<void> {
  const change = (field: Partial<DatabaseSettings>) =>
    attemptSettings(search, (settings) => ({
      ...settings,
      database: { ...defaultDatabase, ...settings.database, ...field },
    }));
  if (search.best.settings.database === undefined) return;
  const { freeSpace: _, ...withUnlimitedSpace } = search.best.settings.database;
  yield* attemptSettings(search, (settings) => ({ ...settings, database: withUnlimitedSpace }));
  if (yield* change(defaultDatabase)) return;
  for (const [name, value] of Object.entries(defaultDatabase)) yield* change({ [name]: value });
  for (const name of Object.keys(search.best.settings.database?.limits ?? {})) {
    const others = Object.entries(search.best.settings.database?.limits ?? {}).filter(([other]) => other !== name);
    yield* change({ limits: Object.fromEntries(others) });
  }
}

function* attemptSettings(search: Search, change: (settings: RunSettings) => RunSettings): ShrinkSteps<boolean> {
  const { settings } = search.best;
  const changed = change(settings);
  if (JSON.stringify(changed) === JSON.stringify(settings)) return false;
  return yield* search.attempt({ ...search.best, settings: changed });
}
