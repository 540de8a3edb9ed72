#include <gtest/gtest.h>

#include "base/secrets/known_secrets.hpp"
#include "testing/fake_node.hpp"

namespace p2p {
namespace {

class TellsItsSecret : public BaseService {
 public:
  Task<Value> health_check() override { co_return plain(); }
  Task<Value> get_service_info() override {
    throw Error(Errc::conflict, "no login with zq%40built-in");
    co_return Value();
  }
  SERVICE_METHOD(plain, (), public = true, role = "viewer");
  Value plain() { return Value{{"zq@built-in", "zq@built-in"}}; }
  SERVICE_METHOD(relay, (), public = true, role = "viewer");
  Task<Value> relay() { co_return co_await proxy["shop"]["health_check"](); }
};

TEST(BuiltInMethods, are_masked_for_users_and_services_unlike_other_methods) {
  FakeNode node;
  const FakeService<TellsItsSecret> shop{node.registry, node.runner, node.log, "shop"};
  add_known_secret("zq@built-in");
  const auto response = [&](std::string_view path) {
    FakeCall call;
    node.rpc.call(FakeNode::request(path, Value::object(), Role::viewer), call);
    return call.response;
  };
  EXPECT_EQ(response("shop/health_check"), R"(ok {"***":"***"})");
  EXPECT_EQ(response("shop/relay"), R"(ok {"***":"***"})");
  EXPECT_TRUE(response("shop/get_service_info").contains("no login with ***"));
  EXPECT_EQ(response("shop/plain"), R"(ok {"zq@built-in":"zq@built-in"})");
}

}  // namespace
}  // namespace p2p
