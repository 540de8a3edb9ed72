// The copies of a service. dashboard_test.py has made 20 calls on the worker, 5 of which failed.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { button, checkLook, close, open, row } from './page.mjs';

const { P2P_WORKER: worker } = process.env;

test('charts show the calls that were made before the page was opened', async () => {
  for (const path of ['', `nodes/${worker}`, 'services/greeter']) {
    const page = await open('settings');
    await page.route('**/events?*', (route) => route.abort()); // no live samples
    await page.go(path);
    await page.reload();
    await page.locator('figure td').filter({ hasText: /[1-9] 1\/s$/ }).first().waitFor({ state: 'attached' });
    await page.context().close();
  }
});

test('the list counts the calls of all nodes, and the page shows each copy with its log', async () => {
  const page = await open('services');
  await row(page, 'greeter').getByRole('cell', { name: '20', exact: true }).waitFor();
  await checkLook(page, 'services');
  await page.getByRole('link', { name: 'greeter' }).click();
  await row(page.getByRole('region', { name: 'Copies' }), worker).getByRole('cell', { name: '5', exact: true }).waitFor();
  await page.getByText('greeted <img').first().waitFor();
  assert.equal(await page.title(), 'greeter · Services · P2P Admin');
  await close(page);
});

test('an unhealthy copy shows its reason with its failing timers and methods', async () => {
  const health = { state: 'unhealthy', reason: 'no <b>database</b>', since: new Date().toISOString(), failing_timers: ['sync'], failing_methods: ['greet'] };
  for (const [colorScheme, locale] of [['light', 'en'], ['dark', 'ru']]) {
    const page = await open('services', { colorScheme, locale });
    await row(page, 'greeter').waitFor();
    const json = await page.evaluate(async () => (await fetch('/cluster/services/greeter')).json());
    json.copies[0].health = health;
    json.health = { state: 'unhealthy', copies: 1 };
    json.nodes.push({ node_id: 'web-9', outcome: 'dead' });
    await page.route('**/cluster/services/greeter', (route) => route.fulfill({ json }));
    await page.go('services/greeter');
    await page.getByText(/no <b>database<\/b>\s.*: sync\s.*: greet/).waitFor();
    await page.getByText('web-9').waitFor();
    assert.equal(await page.locator('.note', { hasText: 'web-9' }).count(), 0, 'a machine without a copy gets no warning');
    assert.ok((await page.locator('tr.detail td').boundingBox()).width > 900, 'the reason has the width of the table');
    await checkLook(page, `copies-${colorScheme}`);
    await close(page);
  }
});

test('variables are added, edited and removed, and a secret is never shown', async () => {
  const page = await open('services/greeter');
  const table = page.getByRole('region', { name: 'Variables' });
  const stored = () => page.evaluate(async () => (await (await fetch('/vars')).json()).vars);
  const confirm = async (title, name) => {
    await button(page.getByRole('dialog'), title).waitFor();
    assert.doesNotMatch(await page.content(), /hunter2/);
    await button(page.getByRole('dialog'), title).click();
    await page.getByText(`The change of ${name} was applied`).waitFor();
  };
  const field = (name) => page.locator('form').getByRole('textbox', { name });
  await button(page, 'Add a variable').click();
  await field('Name').fill('PASSWORD');
  await field('Nodes').fill(worker);
  await field('Value').fill('hunter2-hunter2');
  await button(page, 'Review').click();
  await confirm('Save', 'PASSWORD');
  await row(table, 'PASSWORD').getByText('(secret)').waitFor();

  await button(row(table, 'HOST'), 'Edit').click();
  assert.equal(await field('Value').inputValue(), 'db-1');
  await field('Value').fill('<b>db-2</b>');
  await checkLook(page, 'variables');
  await button(page, 'Review').click();
  await confirm('Save', 'HOST');
  await table.getByText('<b>db-2</b>').waitFor();

  await button(row(table, 'PASSWORD'), 'Remove').click();
  await confirm('Remove', 'PASSWORD');
  assert.deepEqual((await stored()).map((entry) => [entry.value, entry.for]), [['<b>db-2</b>', ['greeter']]]);
  await close(page);
});
