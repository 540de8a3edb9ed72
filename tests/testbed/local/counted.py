"""The service for tests of cached results: its methods return how often they have run."""

COUNTED = """#include <p2p/service.hpp>
using namespace p2p;
class Run : public BaseService {
 public:
  SERVICE_METHOD(get, (key = "a", pause = 0), public = true, role = "viewer", cache_ttl = 120, cache_tags = "stock, all");
  Task<int> get(std::string key, int pause) {
    if (pause > 0) co_await sleep(Duration{pause * 1'000'000LL});
    if (key == "broken") throw Error(Errc::conflict, std::to_string(++runs_));
    co_return ++runs_;
  }
  SERVICE_METHOD(shared, (key = "a", pause = 0), public = true, role = "viewer", cache_ttl = 120, cache_scope = "cluster");
  Task<std::string> shared(std::string key, int pause) {
    co_return std::string(node_id()) + ' ' + std::to_string(co_await get(std::move(key), pause));
  }
  SERVICE_METHOD(mine, (), public = true, role = "viewer", cache_ttl = 120, cache_scope = "caller");
  int mine() { return ++runs_; }
  SERVICE_METHOD(brief, (), public = true, role = "viewer", cache_ttl = 1);
  int brief() { return ++runs_; }
  SERVICE_METHOD(large, (size, letter = "x"), public = true, role = "viewer", cache_ttl = 120);
  std::string large(int size, std::string letter) { ++runs_; return std::string(static_cast<std::size_t>(size), letter.at(0)); }
  SERVICE_METHOD(here, (), public = true, role = "viewer", cache_ttl = 120, threadsafe = true);
  int here() { return __atomic_add_fetch(&runs_, 1, __ATOMIC_RELAXED); }
  SERVICE_METHOD(runs, (), public = true, role = "viewer");
  int runs() { return runs_; }
  // Twice through the proxy, and once more after what is known is void.
  SERVICE_METHOD(through, (key = "a"), public = true, role = "viewer");
  Task<std::vector<int>> through(std::string key) {
    std::vector<int> got;
    for (int i = 0; i < 2; ++i) got.push_back(static_cast<int>((co_await proxy[service_name]["get"]("key"_a = key)).as_int()));
    cache.invalidate(service_name + "/get");
    got.push_back(static_cast<int>((co_await proxy[service_name]["get"]("key"_a = key)).as_int()));
    co_return got;
  }
  SERVICE_METHOD(sell, (tag = "stock"), public = true, role = "viewer");
  void sell(std::string tag) { cache.invalidate_tag(tag); }

 private:
  int runs_ = 0;
};
EXPORT_SERVICE(Run)
"""

PYTHON = '''
from service_framework import BaseService, service_method


class Run(BaseService):
    runs = 0

    @service_method(public=True, role="viewer", cache_ttl=120, cache_tags="stock")
    async def get(self, key: str = "a") -> int:
        self.runs += 1
        return self.runs

    @service_method(public=True, role="viewer")
    async def through(self, key: str = "a") -> list:
        got = [await self.proxy[self.service_name].get(key=key) for _ in range(2)]
        self.cache.invalidate(f"{self.service_name}/get")
        return [*got, await self.proxy[self.service_name].get(key=key)]

    @service_method(public=True, role="viewer")
    def sell(self, tag: str = "stock") -> None:
        self.cache.invalidate_tag(tag)
'''
