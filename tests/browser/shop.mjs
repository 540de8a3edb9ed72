// What application.mjs and owner.mjs share: requests to the copies of crashing_shop.py, and the parts of its page.
import { api, button } from './page.mjs';

export const region = (page, name) => page.getByRole('region', { name, exact: true });
export const action = (page, name) => button(page.getByRole('group', { name: 'Actions' }), name);
export const rollout = (page) => page.getByRole('status', { name: 'Rollout' });

/** The addresses of the running copies, by node. */
export async function addresses(page) {
  const { copies } = await api(page, 'GET', '/cluster/services/shop');
  return Object.fromEntries(copies.filter((copy) => copy.status === 'running').map((copy) => [copy.node_id, `http://${copy.process.address}`]));
}

/** What each copy says about itself: `version` and `pid`. */
export async function responses(page) {
  const asked = Object.entries(await addresses(page)).map(async ([node, url]) => [node, await (await fetch(url)).json()]);
  return Object.fromEntries(await Promise.all(asked));
}

export const versions = async (page) => Object.values(await responses(page)).map((response) => response.version);

/** The short hashes of the current version and the one before. */
export async function hashes(page) {
  const deployment = await api(page, 'GET', '/deployments/shop');
  return [deployment.package, deployment.previous].map((hash) => hash?.slice(0, 7));
}

export async function confirm(page, name) {
  await button(page.getByRole('dialog'), name).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}
