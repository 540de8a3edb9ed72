// tests/machines/owners_page_test.py has deployed two versions of the shop, and made the viewer eve its owner.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { api, button, checkLook, closeAfterRefusals, logIn } from './page.mjs';
import { action, addresses, confirm, hashes, region, responses, rollout, versions } from './shop.mjs';

let page;

test('an owner who is only a viewer finds why the shop has crashed and rolls it back, without leaving its page', async () => {
  page = await logIn(process.env.P2P_EVE_LINK);
  assert.equal((await api(page, 'GET', '/auth/session')).role, 'viewer');
  const [faulty, good] = await hashes(page);
  assert.deepEqual(await versions(page), [2]);
  await assert.rejects(fetch(`${(await addresses(page))['web-1']}/checkout`));

  await page.go('services/shop');
  const visited = new Set();
  page.on('framenavigated', (frame) => visited.add(new URL(frame.url()).hash.split('?')[0]));
  const crash = region(page, 'Crashes').getByRole('listitem').filter({ hasText: 'Exit status 3' });
  await crash.locator('pre').getByText("KeyError: '<b>vat</b>'").waitFor();
  await crash.getByText(faulty).waitFor();
  await region(page, 'Deployments').getByRole('listitem').filter({ hasText: faulty }).getByText('1 crash').waitFor();
  const unrelated = region(page, 'Log lines').getByText('running as pid').first();
  await unrelated.waitFor();
  await page.getByLabel('Search the log').fill('keyerror');
  await unrelated.waitFor({ state: 'detached' });
  await region(page, 'Log lines').getByText('KeyError').first().waitFor();
  await page.getByRole('figure', { name: 'Memory' }).locator('details td').getByText(/\d MiB/).first().waitFor({ state: 'attached' });
  await checkLook(page, 'owner');

  await action(page, 'Roll back').click();
  assert.match(await page.getByRole('dialog').innerText(), new RegExp(`${faulty} →.*${good}`, 's'));
  await confirm(page, 'Roll back');
  await rollout(page).getByText(`The rollback is complete. Version ${good} runs in 1 copy.`).waitFor();
  assert.equal((await (await fetch(`${(await addresses(page))['web-1']}/checkout`)).json()).version, 1);
  await region(page, 'Deployments').getByRole('listitem').first().filter({ hasText: /Rollback.*eve/ }).waitFor();
  await crash.waitFor();
  assert.deepEqual([...visited], ['#/services/shop']);
});

test('she restarts it, sets a variable, and learns that it has run out of memory', async () => {
  const before = await responses(page);
  await action(page, 'Restart').click();
  await confirm(page, 'Restart');
  assert.notEqual((await responses(page))['web-1'].pid, before['web-1'].pid);

  const field = (name) => page.locator('form').getByRole('textbox', { name });
  await button(page, 'Add a variable').click();
  await field('Name').fill('PASSWORD');
  await field('Nodes').fill('web-1');
  await field('Value').fill('hunter2-hunter2');
  await button(page, 'Review').click();
  await confirm(page, 'Save');
  await page.getByText('The change of PASSWORD was applied').waitFor();
  const { version } = (await api(page, 'GET', '/vars')).vars.find((entry) => entry.name === 'PASSWORD');
  const edit = (seen) => page.evaluate(async (path) => (await fetch(path, {
    method: 'POST', headers: { 'Content-Type': 'application/json', 'X-P2P-CSRF': '1' },
    body: JSON.stringify({ set: [{ name: 'PASSWORD', value: 'another-secret' }], nodes: ['web-1'], for: ['shop'], dry_run: true }),
  })).status, `/vars?if_version=${seen}`);
  assert.deepEqual([await edit(version), await edit(version + 1), await edit('absent')], [200, 409, 409]);

  await assert.rejects(fetch(`${(await addresses(page))['web-1']}/hoard`));
  await region(page, 'Crashes').getByText('Out of memory').waitFor();
});

test('the page of another service tells her what she lacks', async () => {
  await page.go('services/system');
  await page.getByText('Viewing logs requires the operator role.').waitFor();
  assert.ok(await action(page, 'Restart').isDisabled());
  await closeAfterRefusals(page);
});
