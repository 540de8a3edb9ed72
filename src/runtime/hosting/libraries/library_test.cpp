#include "hosting/libraries/library.hpp"

#include <gtest/gtest.h>

#include "hosting/libraries/builtin_instance.hpp"
#include "hosting/temp_folder_kit_test.hpp"

namespace p2p {
namespace {

class Counted : public BaseService {
 public:
  Counted() { ++alive; }
  Counted(const Counted&) = delete;
  Counted& operator=(const Counted&) = delete;
  ~Counted() override { --alive; }
  static inline int alive = 0;  // NOLINT: counts objects of this test
};

class Throwing : public BaseService {
 public:
  Throwing() { throw Error(Errc::unavailable, "no disk"); }
};

template <class Service>
PluginEntry entry_of(const char* name) {
  return {P2P_ABI,
          sizeof(PluginEntry),
          P2P_SDK_VERSION,
          __VERSION__,
          name,
          []() -> BaseService* { return new Service; },
          [](BaseService* service) { delete service; },
          &detail::layout_print<BaseService>};
}

TEST(Library, a_library_with_another_abi_version_is_refused_with_both_numbers) {
  PluginEntry entry = entry_of<Counted>("x");
  EXPECT_EQ(entry_problem(entry), "");
  entry.abi = P2P_ABI + 1;
  EXPECT_EQ(entry_problem(entry), "built for SDK ABI 3, but this node has 2; rebuild it");
  entry.abi = P2P_ABI;
  entry.size = 40;
  EXPECT_EQ(entry_problem(entry),
            "the library's plugin entry table has 40 bytes, but this node expects 56; rebuild it");
  entry = entry_of<Counted>("x");
  entry.create = nullptr;
  EXPECT_EQ(entry_problem(entry),
            "the library's entry point, which EXPORT_SERVICE defines, is incomplete; rebuild the service");
}

struct Grown : BaseService {
  virtual void more() {}
  int size = 0;
};

TEST(Library, a_library_built_with_other_headers_is_refused) {
  PluginEntry entry = entry_of<Counted>("x");
  entry.layout = &detail::layout_print<Grown>;  // as if BaseService had another member there
  EXPECT_TRUE(entry_problem(entry).starts_with("built with SDK headers that differ from this node's"));
}

TEST(Library, only_libraries_built_by_old_gcc_get_a_warning) {
  EXPECT_EQ(compiler_warning("Debian Clang 19.1.7 (3~deb12u1)"), "");
  EXPECT_EQ(compiler_warning("13.2.0"), "");
  EXPECT_EQ(compiler_warning(""), "");
  EXPECT_TRUE(compiler_warning("12.2.0").starts_with("built by g++ 12.2.0, which destroys"));
}

TEST(Library, a_truncated_library_is_detected) {
  std::ifstream file(P2P_TEST_SDK_LIBRARY, std::ios::binary);
  const std::string sdk{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  ASSERT_TRUE(is_complete_library(sdk));
  for (std::size_t size = 0; size < sdk.size(); size += 997)
    EXPECT_FALSE(is_complete_library(std::string_view(sdk).substr(0, size))) << size;
  EXPECT_FALSE(is_complete_library(std::string_view(sdk).substr(0, sdk.size() - 1)));
  EXPECT_FALSE(is_complete_library("#!/bin/sh\nexit 0\n"));
}

TEST(Library, altered_header_bytes_do_not_break_the_check) {
  std::ifstream file(P2P_TEST_SDK_LIBRARY, std::ios::binary);
  const std::string sdk{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  for (std::size_t i = 0; i < 1024 && i < sdk.size(); ++i)
    for (const char bad : {'\0', '\x7f', '\xff'}) {
      std::string changed = sdk.substr(0, 4096);
      changed[i] = bad;
      EXPECT_FALSE(is_complete_library(changed))
          << i;  // truncated at any length it is rejected, without reading beyond its end
    }
}

TEST(Library, a_library_refused_by_the_loader_is_named_by_its_source_and_deleted) {
  const TempFolder folder;
  folder.write("run-1.so", "no library");
  const auto refused = load_library(folder.path("run-1.so"), "mine", "mine/mine.so", "hash");
  ASSERT_FALSE(refused.has_value());
  EXPECT_EQ(refused.error().step, "load");
  EXPECT_EQ(refused.error().message.find(folder.path()), std::string::npos) << refused.error().message;
  EXPECT_TRUE(refused.error().message.starts_with("mine/mine.so: ")) << refused.error().message;
  EXPECT_FALSE(std::filesystem::exists(folder.path("run-1.so")));
}

TEST(BuiltinInstance, creates_the_object_and_destroys_it_when_unloaded) {
  const PluginEntry entry = entry_of<Counted>("system");
  auto instance = builtin_instance(entry);
  ASSERT_TRUE(instance.has_value());
  EXPECT_EQ((*instance)->name(), "system");
  EXPECT_EQ((*instance)->isolation(), "builtin");
  EXPECT_EQ((*instance)->content_hash(), "");
  EXPECT_EQ(Counted::alive, 1);
  EXPECT_EQ((*instance)->unload().why, CodeLeft::Why::nothing);
  EXPECT_EQ(Counted::alive, 0);
}

TEST(BuiltinInstance, an_exception_in_the_constructor_is_reported) {
  const PluginEntry entry = entry_of<Throwing>("system");
  EXPECT_EQ(builtin_instance(entry).error().text(),
            "load: the constructor threw an unexpected exception: no disk");
}

}  // namespace
}  // namespace p2p
