// The form for rules. Users exist only on a network, so the test plays that part of the API.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { api, button, checkLook, close, open, row } from './page.mjs';

test('an owner gets a service on some machines, and a reviewer the whole cluster', async () => {
  const page = await open('settings');
  const session = await api(page, 'GET', '/auth/session');
  const added = [];
  const ruleOf = (request) => ({ id: request.action, nodes: [], labels: [], ports: [], warnings: [], machines: ['web-1'], ...request });
  const responses = { '/auth/session': { ...session, network_mode: true }, '/admin/users': { users: [{ name: 'eve', role: 'viewer', created: session.expires_at }] }, '/admin/join-tokens': { tokens: [] }, '/admin/sso': {} };
  await page.route((url) => url.pathname in responses, (route) => route.fulfill({ json: responses[new URL(route.request().url()).pathname] }));
  await page.route('**/admin/rules', (route) => {
    const request = route.request().postDataJSON();
    if (request && !request.dry_run) added.push(request);
    return route.fulfill({ json: request ? { rule: ruleOf(request) } : { rules: added.map(ruleOf) } });
  });
  await page.reload();
  await page.go('access');
  const form = page.getByRole('form', { name: 'Add rule' });
  const add = async (...expected) => {
    await button(form, 'Add rule').click();
    for (const text of expected) await page.getByRole('dialog').getByText(text).waitFor();
    await button(page.getByRole('dialog'), 'Add rule').click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  };
  await form.getByLabel('User').selectOption('eve');
  await form.getByLabel('Action').selectOption('own');
  await form.getByRole('textbox', { name: 'Service' }).fill('shop');
  await form.getByRole('textbox', { name: 'Labels' }).fill('team=shop');
  await add('Makes eve an owner of shop', 'p2p_admin allow eve own:shop --label team=shop');
  await form.getByLabel('Action').selectOption('review');
  await form.getByRole('textbox', { name: 'Labels' }).waitFor({ state: 'detached' });
  await add('It allows no change', /p2p_admin allow eve review$/);
  assert.deepEqual(added, [{ user: 'eve', action: 'own:shop', labels: ['team=shop'] }, { user: 'eve', action: 'review' }]);
  await row(page, 'own:shop').getByText('machines with the label team=shop').waitFor();
  await row(page, 'review').getByText('the whole cluster').waitFor();
  await checkLook(page, 'rule-form');
  await close(page);
});
