// The bank of concurrency_test.py.
#include <fcntl.h>
#include <p2p/service.hpp>
#include <unistd.h>

using namespace p2p;

namespace {

bool exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

void touch(const std::string& path) { ::close(::creat(path.c_str(), 0600)); }

std::string pay(const std::string& folder) {
  if (exists(folder + "/paid")) return "refused";
  touch(folder + "/began");
  while (!exists(folder + "/gate")) ::usleep(10'000);
  touch(folder + "/paid");
  return "paid";
}

}  // namespace

class Run : public BaseService {
 public:
  SERVICE_METHOD(withdraw, (folder), public = true, max_concurrency = 1);
  Task<std::string> withdraw(std::string folder) {
    co_return co_await run_blocking([folder] { return pay(folder); });
  }

  SERVICE_METHOD(limited_by_settings, (folder), public = true);
  Task<std::string> limited_by_settings(std::string folder) { return withdraw(std::move(folder)); }

  SERVICE_METHOD(relay, (folder), public = true);
  Task<Value> relay(std::string folder) {
    co_return co_await proxy[service_name]["limited_by_settings"](Value{{"folder", folder}});
  }
};
EXPORT_SERVICE(Run)
