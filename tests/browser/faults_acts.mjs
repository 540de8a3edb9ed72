// A page acts on what the user has seen, and once.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { callOn, cli, closeAfterErrors, dialog, line, until } from './faults_kit.mjs';
import { api, button, checkLook, close, closeAfterRefusals, open, row } from './page.mjs';

const jobCount = async (page) => (await api(page, 'GET', '/jobs')).total;

test('after Back, a command runs with the same directory, limit and machines', async () => {
  const page = await open('run?nodes=web-1');
  await page.getByLabel('Command', { exact: true }).fill('pwd');
  await page.getByLabel('Working directory').fill('/usr');
  await page.getByLabel('Time limit').fill('7m');
  for (const leave of [() => page.goBack(), () => page.getByRole('navigation').getByRole('link', { name: 'Run', exact: true }).click(), null]) {
    await button(page, 'Run on 1 node').click();
    await line(page, 'web-1 | /usr').waitFor();
    await page.getByText('7 min').waitFor();
    await leave?.();
  }
  await page.go('run?nodes=web-2');
  assert.equal(await page.getByLabel('Command', { exact: true }).inputValue(), '', 'a link to other machines starts afresh');
  await page.getByLabel('Command', { exact: true }).fill('pwd');
  await page.go('run?nodes=web-1');
  await until(async () => (await page.getByLabel('Command', { exact: true }).inputValue()) === '');
  await close(page);
});

test('after Back, a runbook keeps its parameter', async () => {
  assert.equal(cli('runbook', 'set', 'greet', '--node', 'web-1', '--param', 'who=[a-z]+', '--default', 'who=all', '--', 'echo hello $P2P_PARAM_WHO').status, 0);
  const page = await open('runbooks/greet');
  await page.getByLabel('who').fill('ann');
  for (let round = 0; round < 2; round++) {
    await button(page, 'Show the plan').click();
    await button(dialog(page), 'Run on 1 node').click();
    await line(page, 'hello ann').waitFor();
    await page.goBack();
  }
  await close(page);
});

test('a runbook that has changed since it was shown does not start', async () => {
  const page = await open('runbooks/greet');
  await button(page, 'Show the plan').click();
  await button(dialog(page), 'Run on 1 node').waitFor();
  const before = await jobCount(page);
  assert.equal(cli('runbook', 'set', 'greet', '--node', 'web-1', '--param', 'who=[a-z]+', '--', 'echo another command').status, 0);
  await button(dialog(page), 'Run on 1 node').click();
  await dialog(page).getByText('nothing was started').waitFor();
  assert.equal(await jobCount(page), before);
  await closeAfterRefusals(page);
});

test('the node refuses a mistyped name or exclusion, on every page that selects machines', async () => {
  const page = await open('');
  const before = await jobCount(page);
  for (const [nodes, typo] of [['!ctl1', 'ctl1'], ['web-1 wbe-2', 'wbe-2']]) {
    for (const [place, name] of [['run?', /^Run on/], ['reboot?', 'Show the plan'], ['patch?', 'Show the plan'], ['units/nginx.service?', 'Restart'], ['broadcast?method=probe/noted&', /^Call on/]]) {
      await page.go(`${place}nodes=${encodeURIComponent(nodes)}`);
      if (place === 'run?') await page.getByLabel('Command', { exact: true }).fill('true');
      const start = page.locator('main').getByRole('button', { name });
      if (!nodes.startsWith('!')) await start.click();
      await page.getByRole('alert').filter({ hasText: typo }).waitFor();
      assert.equal(await start.isDisabled(), nodes.startsWith('!'));
    }
  }
  assert.equal(await page.getByRole('heading', { name: 'Results' }).count(), 0);
  assert.equal(await jobCount(page), before);
  await closeAfterErrors(page);
});

test('a broadcast for administrators, and a change from the API page, ask first', async () => {
  const page = await open('broadcast?method=system/execute_command');
  await page.getByLabel('command').first().fill('echo ran');
  await button(page, 'Call on 3 nodes').click();
  await dialog(page).getByText('3 nodes: control, web-1, web-2').waitFor();
  await checkLook(page, 'broadcast-question');
  await button(dialog(page), 'Call on 3 nodes').click();
  await page.getByText('3 of 3 succeeded').waitFor();

  await page.go('api?find=/runbooks/');
  await page.getByText('DELETE /runbooks/{').click();
  await page.locator('details[open] input').first().fill('greet');
  await button(page, 'Send').click();
  await dialog(page).getByText('DELETE /runbooks/greet').waitFor();
  await checkLook(page, 'api-question');
  const names = async () => (await api(page, 'GET', '/runbooks')).runbooks.map((book) => book.name);
  assert.deepEqual(await names(), ['greet']);
  await button(dialog(page), 'Send').click();
  await until(async () => (await names()).length === 0);
  await close(page);
});

test('the node runs the remaining batches of a broadcast after a reload, unless it is cancelled', async () => {
  const start = async (word) => {
    const page = await open(`broadcast?method=probe/note&batch=1&params=${encodeURIComponent(JSON.stringify({ word, seconds: 3 }))}`);
    await button(page, 'Call on 3 nodes').click();
    await page.getByText('The node continues the broadcast').waitFor();
    await page.reload();
    return page;
  };
  const page = await start('all');
  await page.getByText('3 of 3 succeeded').waitFor();
  await checkLook(page, 'broadcast-reloaded');
  const cancelled = await start('few');
  await button(cancelled, 'Cancel').click();
  await cancelled.getByText('The broadcast is incomplete').waitFor();
  assert.deepEqual(await callOn(page, 'web-2', 'probe/noted'), ['all']);
  await close(page);
  await close(cancelled);
});

test('a double click sends one request, even if the node responds in between', async () => {
  const page = await open('services/probe/note?target=control');
  await page.getByLabel('word').fill('once');
  const { x, y } = await button(page, 'Call').boundingBox();
  await page.mouse.move(x + 5, y + 5);
  for (const clickCount of [1, 2]) {
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
    await page.getByText('ran on control').waitFor();
  }
  assert.equal((await callOn(page, 'control', 'probe/noted')).filter((word) => word === 'once').length, 1);
  await close(page);
});

test('a shell stays until the user agrees to leave it', async () => {
  const page = await open('nodes/web-1/shell');
  await button(page, 'Open shell').click();
  await page.getByText('Connected.').waitFor();
  await page.keyboard.type('kept=$((6 * 7))\n');
  await page.locator('.tabs').getByRole('link', { name: 'Facts' }).click();
  await button(dialog(page), 'Stay').click();
  await page.locator('.xterm').click();
  await page.keyboard.type('echo is-$kept\n');
  await page.locator('.xterm').getByText('is-42').waitFor();
  await page.locator('.tabs').getByRole('link', { name: 'Jobs' }).click();
  await checkLook(page, 'shell-question', { axe: false });
  await button(dialog(page), 'Close the shell and leave').click();
  await page.getByRole('region', { name: 'Jobs' }).waitFor();
  await close(page);
});

test('the page of a service changes the variables of no other service', async () => {
  const page = await open('services/probe');
  const stored = async () => (await api(page, 'GET', '/vars')).vars.map((entry) => `${entry.name} ${entry.version} ${entry.for}`).sort();
  for (const [name, secret, services] of [['DB_PASSWORD', true, ['shop']], ['DB_HOST', false, ['shop']], ['REGION', false, ['probe', 'shop']]]) {
    await api(page, 'POST', '/vars', { set: [{ name, value: 'of-the-shop', secret }], nodes: ['web-1'], for: services, force: true });
    await until(async () => (await api(page, 'GET', '/vars')).change?.status !== 'running');
  }
  const before = await stored();
  const field = (name) => page.locator('form').getByRole('textbox', { name });
  await button(page, 'Add a variable').click();
  await field('Nodes').fill('web-1');
  await field('Value').fill('of-the-probe');
  await field('Name').fill('DB_PASSWORD');
  await button(page, 'Review').click();
  await page.getByRole('alert').getByText(/secret of shop.*another name/).waitFor();
  await field('Name').fill('DB_HOST');
  await button(page, 'Review').click();
  await page.getByRole('alert').getByText(/is set for shop.*use another name/).waitFor();
  assert.deepEqual(await stored(), before);

  assert.equal(await button(row(page, 'REGION'), 'Edit').isDisabled(), true);
  await checkLook(page, 'shared-variable');
  await button(row(page, 'REGION'), 'Remove').click();
  await button(dialog(page), 'Remove').click();
  await until(async () => /REGION \d+ shop$/.test((await stored()).at(-1)));
  await closeAfterErrors(page);
});

test('an edit does not overwrite a newer value of a variable', async () => {
  const page = await open('');
  const isSettled = async () => (await api(page, 'GET', '/vars')).change?.status !== 'running';
  const set = async (value) => {
    await until(isSettled);
    await api(page, 'POST', '/vars', { set: [{ name: 'COLOUR', value, secret: false }], nodes: ['web-1'], for: ['probe'], force: true });
    await until(isSettled);
  };
  await set('first');
  await page.go('services/probe');
  await button(row(page, 'COLOUR'), 'Edit').click();
  await page.locator('form').getByRole('textbox', { name: 'Value' }).fill('mine');
  await button(page, 'Review').click();
  await button(dialog(page), 'Save').waitFor();
  await set('newer');
  await button(dialog(page), 'Save').click();
  await dialog(page).getByRole('alert').getByText('COLOUR').waitFor();
  assert.equal((await api(page, 'GET', '/vars')).vars.find((entry) => entry.name === 'COLOUR').value, 'newer');
  await closeAfterErrors(page);
});
