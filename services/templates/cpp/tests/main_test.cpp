// Tests @NAME@ without a node: run ./test.sh in the service's folder.
#undef NDEBUG  // keeps assert in release builds
#include <cassert>

#include <p2p/testing.hpp>
using namespace p2p;

namespace {

void it_uses_the_greeting_that_was_set() {
  ServiceHarness service;
  service.start();
  assert(service.call("greet")["greeting"] == "hello, world");
  service.call("set_greeting", {{"greeting", "hi"}});
  assert(service.call("greet", {{"name", "you"}})["greeting"] == "hi, you");
  assert(service.logs().back().message == "greeting changed to hi");
}

void it_refuses_an_empty_greeting() {
  ServiceHarness service;
  service.start();
  try {
    service.call("set_greeting", {{"greeting", ""}});
    assert(!"the call must fail");
  } catch (const Error& error) {
    assert(error.code() == Errc::invalid_params);
  }
}

}  // namespace

int main() {
  it_uses_the_greeting_that_was_set();
  it_refuses_an_empty_greeting();
}
