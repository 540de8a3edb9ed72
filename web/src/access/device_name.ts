// What this browser calls itself in the list of a user's devices.

// In this order, because each also names those after it.
const browsers: Record<string, RegExp> = { Edge: /Edg\w*\//, Opera: /OPR\//, Yandex: /YaBrowser\//, Firefox: /Firefox\/|FxiOS\//, Chrome: /Chrome\/|CriOS\//, Safari: /Safari\// };
const systems: Record<string, RegExp> = { Android: /Android/, iOS: /iPhone|iPad/, Windows: /Windows/, macOS: /Macintosh/, ChromeOS: /CrOS/, Linux: /Linux/ };

/** "Firefox on Linux" */
export function deviceName(): string {
  const among = (all: Record<string, RegExp>) => Object.keys(all).find((name) => all[name]!.test(navigator.userAgent));
  return [among(browsers) ?? 'Browser', among(systems)].filter(Boolean).join(' on ');
}
