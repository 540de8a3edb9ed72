// A day's work on the pages: run a command, restart a unit, roll out and back, see who did it. dashboard_test.py starts
// three nodes, each with its own services and a stand-in for systemctl.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

import { closeAfterErrors } from './faults_kit.mjs';
import { base, button, close, faultsOf, open, row, testLooks } from './page.mjs';

const { P2P_ADMIN: program, P2P_FOLDER: folder } = process.env;
const dialog = (page) => page.getByRole('dialog');
let job = ''; // its page

async function run(page, command, nodes) {
  await page.goto(`${base}/ui/#/run?nodes=${encodeURIComponent(nodes)}`);
  await page.getByLabel('Command', { exact: true }).fill(command);
  await page.getByRole('button', { name: /^Run on/ }).click();
  await page.getByRole('heading', { name: /^Job / }).waitFor();
}

test('a command shows its output with the nodes, and who failed', async () => {
  const page = await open('run');
  await page.getByLabel('Command', { exact: true }).fill('echo same; [ "$PPID" = 1 ] || exit 3');
  await button(page, 'Run on 3 nodes').click();
  await dialog(page).getByText('3 nodes: control, web-1, web-2').waitFor(); // nobody has named them
  await dialog(page).getByText(`p2p_admin run -- 'echo same;`).waitFor();
  await button(dialog(page), 'Run on 3 nodes').click();
  await page.getByText('0 of 3 ok, 3 failed, 0 not run or unknown.').waitFor();
  await page.locator('.line', { hasText: 'web-2 | same' }).waitFor();
  assert.match(await row(page, 'web-1').innerText(), /failed\s+3\s.*same/);
  await button(page, 'Group identical output').click();
  await page.getByText('3 nodes: control, web-1, web-2').waitFor();
  assert.deepEqual(await faultsOf(page), []);
  job = new URL(page.url()).hash.slice(2).split('?')[0];
  await button(page, 'Retry where it failed or did not run').click();
  await dialog(page).getByText('3 nodes: control, web-1, web-2').waitFor();
  await close(page);
});

test('a job continues without the page, which reattaches to it, and is cancelled', async () => {
  const page = await open('run');
  await run(page, 'echo begun; exec sleep 600', 'web-*');
  await page.locator('.line', { hasText: 'web-1 | begun' }).waitFor();
  await page.reload();
  await page.locator('.line', { hasText: 'web-2 | begun' }).waitFor();
  await button(page, 'Cancel the job').click();
  await dialog(page).getByText('2 nodes: web-1, web-2').waitFor();
  await button(dialog(page), 'Cancel the job').click();
  await page.getByRole('heading', { name: 'cancelled' }).waitFor();
  await page.getByRole('link', { name: 'All jobs' }).click();
  await row(page, 'sleep 600').getByText('cancelled').first().waitFor();
  await close(page);
});

test('a script gets its arguments', async () => {
  const page = await open('run?nodes=web-1');
  await button(page, 'Script').click();
  await page.getByLabel('Script', { exact: true }).fill('#!/bin/sh\necho "$2, $1"\n');
  await page.getByLabel('Arguments').fill('one\ntwo words');
  await page.getByText("p2p_admin run --node web-1 --script FILE -- one 'two words'").waitFor();
  await button(page, 'Run on 1 node').click();
  await page.locator('.line', { hasText: 'web-1 | two words, one' }).waitFor();
  await close(page);
});

test('a command needs no mouse', async () => {
  const page = await open('');
  await page.getByText('No problems detected.').waitFor();
  await page.keyboard.press('g');
  await page.keyboard.press('r');
  await page.getByText('3 nodes: control, web-1, web-2').waitFor();
  for (let i = 0; i < 3; ++i) await page.keyboard.press('Tab');
  await page.keyboard.type('echo typed');
  await page.keyboard.press('Control+Enter');
  await dialog(page).waitFor();
  while (!(await page.evaluate(() => document.activeElement.matches('dialog .primary')))) await page.keyboard.press('Tab');
  await page.keyboard.press('Enter');
  await page.getByText('3 of 3 ok, 0 failed, 0 not run or unknown.').waitFor();
  await close(page);
});

test('a unit is restarted in batches, and says why it does not run', async () => {
  const page = await open('units');
  await row(page, 'nginx').getByText('all 3 nodes').waitFor();
  const names = await page.getByRole('row').getByRole('link').allInnerTexts();
  assert.deepEqual(names, ['web-shop.service', 'nginx.service'], 'the one that failed comes first');
  await page.getByRole('link', { name: 'web-shop.service' }).click();
  await page.getByText('Last log lines: control, web-1, web-2').waitFor();
  await page.getByLabel('Nodes').first().fill('web-*');
  await page.getByLabel('Batch size').fill('1');
  await button(page, 'Restart').click();
  await dialog(page).getByText('Restarts the unit web-shop.service.').waitFor();
  await dialog(page).getByText('2 nodes: web-1, web-2').waitFor();
  await dialog(page).getByText("p2p_admin unit restart web-shop.service --node 'web-*' --batch 1").waitFor();
  await button(dialog(page), 'Restart').click();
  await row(page, 'web-2').getByText('skipped').waitFor(); // the first failure ends it
  await row(page, 'web-1').getByText('its process exited with status 1').waitFor();
  await page.getByText("shop.conf:3: unknown word 'prot'").waitFor();
  assert.deepEqual(await faultsOf(page), []);
  await close(page);
});

test('ranges select nodes, and an exclusion that matches nothing is refused', async () => {
  const page = await open('units/nginx.service');
  await page.getByLabel('Nodes').first().fill('WEB-[1,2] !wbe-2');
  await page.getByRole('alert').getByText('wbe-2').waitFor();
  assert.equal(await button(page, 'Reload').isDisabled(), true);
  await page.getByLabel('Nodes').first().fill('WEB-[1,2]');
  await page.getByText('2 nodes: web-1, web-2').waitFor();
  await page.getByLabel('Nodes').first().fill('!web-[1-25]');
  await page.getByRole('alert').getByText('ambiguous').waitFor();
  assert.equal(await button(page, 'Reload').isDisabled(), true);
  await closeAfterErrors(page);
});

/** The command line uploads the folder; the page shows the rest. */
async function deploy(word, ...options) {
  const service = join(folder, 'clock');
  mkdirSync(service, { recursive: true });
  const text = `from service_framework import BaseService, service_method\nclass Run(BaseService):\n    @service_method(public=True)\n    async def word(self) -> str:\n        return "${word}"\n`;
  writeFileSync(join(service, 'main.py'), text);
  const pace = options.includes('--healthy-for') ? [] : ['--healthy-for', '1s'];
  const process = spawn(program, ['deploy', service, '--coord', new URL(base).host, '--batch', '1', ...pace, '--detach', ...options], { cwd: folder, stdio: 'inherit' });
  const [code] = await once(process, 'exit');
  assert.equal(code, 0);
}

test('a rollout shows its steps, goes back and is removed', async () => {
  const page = await open('deployments');
  await page.getByText('No services have been deployed yet.').waitFor();
  await deploy('one');
  await page.getByRole('link', { name: 'clock' }).click();
  await page.getByRole('heading', { name: 'clock done' }).waitFor({ timeout: 60_000 });
  await page.getByText('There is no previous version.').waitFor();
  const first = (await row(page, 'web-1').locator('code').first().innerText()).trim();
  await deploy('two', '--healthy-for', '8s'); // long enough for a busy browser to show that a step waits
  const steps = page.locator('.steps li');
  await steps.filter({ hasText: 'Step 3' }).getByText('waiting').waitFor();
  await steps.filter({ hasText: 'Step 3' }).getByText('done').waitFor({ timeout: 60_000 });
  const second = (await row(page, 'web-1').locator('code').first().innerText()).trim();
  assert.notEqual(first, second);
  assert.deepEqual(await faultsOf(page), []);
  await button(page, 'Roll back').click();
  await dialog(page).getByText(`These nodes will return from version ${second} to version ${first}.`).waitFor();
  await dialog(page).getByText('3 nodes: control, web-1, web-2').waitFor();
  await dialog(page).getByLabel('Nodes per batch').fill('2');
  await button(dialog(page), 'Roll back').click();
  await dialog(page).getByPlaceholder('now 2 batches').waitFor();
  await button(dialog(page), 'Roll back').click();
  for (const name of ['control', 'web-1', 'web-2']) await row(page, name).getByText(first).nth(1).waitFor({ timeout: 60_000 });
  await button(page, 'Remove').click();
  await dialog(page).getByText('The service clock will be stopped').waitFor();
  await button(dialog(page), 'Remove').click();
  await page.getByText(/^Removed by/).waitFor();
  await close(page);
});

test('a rollout that fails says why, and which nodes run another version', async () => {
  await deploy('three');
  const page = await open('deployments/clock');
  await page.getByRole('heading', { name: 'clock done' }).waitFor();
  await deploy('"; wrong = ', '--no-rollback');
  await page.getByRole('heading', { name: 'clock failed' }).waitFor();
  await row(page, 'control').getByText('SyntaxError').waitFor();
  await page.getByText(/web-2 runs \w{7} instead of \w{7}/).waitFor();
  await page.locator('.steps li').filter({ hasText: 'Step 3' }).getByText('skipped').waitFor();
  await button(page, 'Roll back').click();
  await dialog(page).getByText('these nodes will return to their previous state').waitFor();
  await dialog(page).getByText('Node: control').waitFor();
  await button(dialog(page), 'Roll back').click();
  await page.getByRole('heading', { name: 'clock rolled back' }).waitFor();
  assert.equal(await button(page, 'Roll back').isDisabled(), true, 'another click would go a version further');
  await close(page);
});

test('who did what is found by user, action, node and time', async () => {
  const page = await open('audit');
  await row(page, 'run -- echo same;').first().waitFor();
  await page.getByLabel('Action').fill('job.*');
  await page.getByLabel('Node').fill('control');
  await page.getByLabel('Since').fill('1h');
  await button(page, 'Show').click();
  await page.getByText("p2p_admin audit --action 'job.*' --node control --since 1h").waitFor();
  await row(page, 'unit restart').first().waitFor({ state: 'detached' });
  await row(page, 'job.cancel').waitFor();
  await page.reload();
  await row(page, 'job.cancel').waitFor();
  await page.getByLabel('User').fill('nobody');
  await button(page, 'Show').click();
  await page.getByText('No records match.').waitFor();
  await close(page);
});

test('the pages say what requires an administrator', async () => {
  const page = await open('');
  await page.evaluate(async () => {
    await fetch('/auth/session', { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{"role":"operator"}' });
    localStorage.setItem('p2p.logged_in', 'yes');
  });
  await page.reload();
  for (const [path, text] of [['run', 'Running commands requires the admin role'], ['audit', 'Viewing the audit log requires the admin role'], ['units/nginx.service', 'requires the admin role'], ['deployments/clock', 'clock']]) {
    await page.goto(`${base}/ui/#/${path}`);
    await page.getByText(text).first().waitFor();
  }
  await page.goto(`${base}/ui/#/units/nginx.service`);
  await row(page, 'web-1').getByText('active').waitFor(); // the state alone takes no administrator
  assert.equal(await button(page, 'Restart').isDisabled(), true);
  await close(page);
});

testLooks(test, () => ['run', job, 'units', 'units/web-shop.service', 'deployments', 'deployments/clock', 'audit']);
