// conformance: the service that tests/host/conformance.py calls, for the SDK in C++.
#include <cstdlib>
#include <stdexcept>
#include <string>

#include <p2p/service.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "conformance";

  SERVICE_METHOD(echo, (value), public = true, role = "viewer");
  Value echo(Value value) { return value; }

  SERVICE_METHOD(wait, (), public = true, role = "viewer");
  Task<> wait() {
    Signal never{*this};
    co_await never;
  }

  SERVICE_METHOD(fail, (message), public = true, role = "viewer");
  void fail(std::string message) { throw std::runtime_error(message); }

  SERVICE_METHOD(nested, (service, method, args), public = true, role = "viewer");
  Task<Value> nested(std::string service, std::string method, Value args) {
    co_return co_await proxy[service][method](std::move(args));
  }

  SERVICE_METHOD(count, (to), public = true, role = "viewer", stream = true);
  Stream<int> count(int to) {
    for (int i = 0; i < to; ++i) co_yield i;
  }

  // For timer_failures_test.py.
  SERVICE_METHOD(break_timer, (broken), public = true, role = "viewer");
  void break_timer(bool broken) {
    is_broken_ = broken;
    if (broken) every("scan", 100_ms, &Run::scan);
  }
  Task<> scan() {
    if (is_broken_) throw std::runtime_error("no disk");
    co_return;
  }

  SERVICE_METHOD(crash, (), public = true, role = "viewer");
  void crash() { std::abort(); }

  SERVICE_METHOD(spin, (), public = true, role = "viewer");
  void spin() {
    for (volatile bool on = true; on;) {  // volatile: a loop without any effect may be left out
    }
  }

 private:
  bool is_broken_ = false;
};

EXPORT_SERVICE(Run)
