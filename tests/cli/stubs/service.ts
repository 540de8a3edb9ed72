// The test checks this service with tsc.
import { BaseService } from 'p2p-admin-service';

export default class Run extends BaseService {
  async right(): Promise<number> {
    const shop = this.proxy.shop;
    const receipt = await shop.sell({ item: 'tea', pay: 'card' }, { target: 'worker', timeout_ms: 100 });
    let sum = receipt.total + receipt.lines[0].count + receipt.lines[0].tags.length;
    sum += await shop.order({ lines: receipt.lines, at: new Date(), logo: new Uint8Array(1) });
    sum += (await this.proxy.system.get_system_metrics()).memory.total;
    await shop.timeout({ anything: 1 });
    for await (const line of shop.sales({ last: 2 }, { stream: true })) sum += line.count;
    for (const one of await shop.sell({ item: 'tea' }, { all: true })) if (one.success) sum += one.result.total;
    return sum;
  }

  async mistakes(): Promise<void> {
    const shop = this.proxy.shop;
    await this.proxy.shpo.sell({ item: 'tea' }); // wrong
    await shop.sel({ item: 'tea' }); // wrong
    await shop.sell({ item: 'tea', cuont: 1 }); // wrong
    await shop.sell({ item: 1 }, { target: 'worker' }); // wrong
    await shop.sell({}); // wrong
    await shop.sell(); // wrong
    await shop.sell({ item: 'tea', pay: 'gold' }); // wrong
    await this.proxy.system.ping({ loud: true }); // wrong
    (await shop.sell({ item: 'tea' })).totl; // wrong
    (await shop.sell({ item: 'tea' })).coupon.length; // wrong
    (await shop.sell({ item: 'tea' })).note.length; // wrong
    (await shop.sell({ item: 'tea' })).extras.gift.valueOf(); // wrong
    (await shop.sell({ item: 'tea' }, { all: true }))[0].result?.totl; // wrong
    for await (const line of shop.sales({ last: 2 }, { stream: true })) line.cuont; // wrong
  }
}
