// programs_test.py has deployed the program shop to web-1, and then a version that fails.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { button, checkLook, close, open, row } from './page.mjs';

test('a program shows its kind, health and a working address, and no methods', async () => {
  const page = await open('services');
  await row(page, 'shop').getByText('program').waitFor();
  await checkLook(page, 'programs');
  await page.getByRole('link', { name: 'shop' }).click();
  const endpoint = row(page.getByRole('region', { name: 'Endpoints' }), 'web-1');
  await endpoint.getByText('Yes').waitFor();
  await endpoint.getByText('127.0.0.1:18080').waitFor();
  const url = new URL(await endpoint.getByText('http://').textContent());
  assert.equal((await fetch(url)).status, 200);
  const copy = row(page.getByRole('region', { name: 'Copies' }), url.host);
  await copy.getByText(/\bhealthy/i).waitFor();
  assert.equal(await page.getByRole('heading', { name: /Methods|Calls in the last hour/ }).count(), 0);
  await checkLook(page, 'program');
  await close(page);
});

test('a command runs in the environment of a program, on its machine', async () => {
  const page = await open('run');
  await page.getByLabel('Command', { exact: true }).fill('echo found $(ls web.py)');
  await page.getByLabel('In the service').fill('shop');
  await page.getByText('p2p_admin run --in shop').waitFor();
  await button(page, 'Run on 1 node').click();
  await page.getByText('Run in the environment of the service shop.').waitFor();
  await row(page, 'web-1').getByText('found web.py').waitFor();
  await page.go('jobs');
  await row(page, 'service shop').getByText('1 of 1').waitFor();
  await close(page);
});

test('a failed rollout shows the last lines of the program', async () => {
  const page = await open('deployments/shop');
  await page.locator('pre').getByText('no <b>database</b>').waitFor();
  await checkLook(page, 'program-rollout');
  await close(page);
});
