// In the test kit as on a node, a method whose cached results are shared cannot read its caller.
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include <gmock/gmock.h>
#include <p2p/testing.hpp>

namespace p2p {
namespace {

class People : public BaseService {
 public:
  static constexpr auto SERVICE_NAME = "people";  // NOLINT(readability-identifier-naming)

  SERVICE_METHOD(plain, ());
  Task<std::string> plain() { co_return std::string((co_await this_call()).caller.user); }
  SERVICE_METHOD(shared, (), cache_ttl = 60);
  Task<bool> shared() { co_return (co_await this_call()).caller.role == Role::admin; }
  SERVICE_METHOD(mine, (), cache_ttl = 60, cache_scope = "caller");
  Task<bool> mine() { co_return (co_await this_call()).on_behalf_of_service().empty(); }
  SERVICE_METHOD(nested, (), cache_ttl = 60);
  Task<Value> nested() { co_return co_await proxy["people"]["mine"](); }
};

std::vector<std::string> refused_methods(const char* toml) {
  std::string folder = std::filesystem::temp_directory_path() / "p2p-kit-XXXXXX";
  EXPECT_NE(::mkdtemp(folder.data()), nullptr);
  std::ofstream(folder + "/service.toml") << toml;
  ServiceHarness people({.folder = folder}, service_class<People>);
  people.start();
  std::vector<std::string> found;
  for (const char* method : {"plain", "shared", "mine", "nested"}) {
    try {
      (void)people.call(method);
    } catch (const Error& error) {
      EXPECT_THAT(error.message(), testing::HasSubstr("set cache_scope = \"caller\""));
      found.emplace_back(method);
    }
  }
  people.stop();
  std::filesystem::remove_all(folder);
  return found;
}

TEST(SharedResults, the_declaration_decides_whether_a_method_can_read_its_caller) {
  EXPECT_THAT(refused_methods(""), testing::ElementsAre("shared"));
}

TEST(SharedResults, service_toml_overrides_the_declaration) {
  EXPECT_THAT(refused_methods(
                  "[methods]\nplain.cache_ttl = '30s'\nshared.cache_ttl = 0\nmine.cache_scope = 'cluster'\n"),
              testing::ElementsAre("plain", "mine", "nested"));
}

}  // namespace
}  // namespace p2p
