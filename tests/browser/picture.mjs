// Pictures of the page for the README, in both colours: node picture.mjs URL FOLDER
import { chromium } from 'playwright-core';

const [url, folder] = process.argv.slice(2);
const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--no-sandbox'] });
async function take(colorScheme) {
  const page = await browser.newPage({ colorScheme, locale: 'en-GB', viewport: { width: 1280, height: 900 } });
  await page.goto(`${url}/ui/`);
  await page.getByText(/unhealthy/).first().waitFor();
  await page.waitForTimeout(120_000); // so that the chart is full
  await page.screenshot({ path: `${folder}/dashboard-${colorScheme}.png` });
}
await Promise.all(['light', 'dark'].map(take));
await browser.close();
