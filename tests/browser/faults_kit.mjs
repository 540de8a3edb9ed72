// What the files faults_*.mjs share. faults_test.py starts control, web-1 and web-2, each with the service `probe`.
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { api, base, close } from './page.mjs';

const { P2P_ADMIN: program, P2P_FOLDER: folder, P2P_PIDS: all = '' } = process.env;
export const pids = Object.fromEntries(all.split(' ').map((pid, at) => [['control', 'web-1', 'web-2'][at], Number(pid)]));
export const dialog = (page) => page.getByRole('dialog');
export const line = (page, text) => page.locator('.line', { hasText: text });

/** For a page on which requests were meant to fail. The browser logs each as an error. */
export function closeAfterErrors(page) {
  page.troubles = page.troubles.filter((trouble) => !trouble.includes('Failed to load resource'));
  return close(page);
}

export const cli = (...words) => spawnSync(program, [words[0], '--coord', new URL(base).host, ...words.slice(1)], { cwd: folder, encoding: 'utf8' });

/** Deploys a program that runs `command`, and returns the exit status. */
export function deploy(name, command, ...options) {
  mkdirSync(join(folder, name), { recursive: true });
  writeFileSync(join(folder, name, 'service.toml'), `[program]\nrun = ["sh", "-c", "${command}"]\n`);
  return cli('deploy', join(folder, name), '--healthy-for', '1s', ...options).status;
}

export async function until(condition) {
  for (const end = Date.now() + 90_000; Date.now() < end; await new Promise((resolve) => setTimeout(resolve, 200))) if (await condition()) return;
  throw new Error(`never true: ${condition}`);
}

export const callOn = async (page, node, method, params = {}) => (await api(page, 'POST', '/admin/broadcast', { method, params, select: { nodes: [node] } })).results[0].result;

/** Starts a job, and opens its page. */
export async function showJob(page, request) {
  const { job_id: id } = await api(page, 'POST', '/jobs', request);
  await page.go(`jobs/${id}`);
  return id;
}

/** The text of the file that `click` downloads. */
export async function downloaded(page, click) {
  const [file] = await Promise.all([page.waitForEvent('download'), click()]);
  return (await (await file.createReadStream()).toArray()).join('');
}
