#include "hosting/libraries/shared_object.hpp"

#include <csignal>

#include <gtest/gtest.h>
#if __has_feature(address_sanitizer)
#include <sanitizer/lsan_interface.h>
#endif

#include "hosting/services_folder_kit_test.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view service_with_threads = R"(
#include <filesystem>
#include <future>
#include <map>
#include <thread>

#include <p2p/service.hpp>
using namespace p2p;

static std::map<int, std::string> lines;  // a thread that goes on must find it
static std::future<void> kept_future;

static void work(const std::string& folder) {
  while (!std::filesystem::exists(folder + "/end")) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
    lines[1] = folder;
  }
}

class Run : public BaseService {
 public:
  SERVICE_METHOD(start_and_end, (), public = true, role = "viewer");
  Task<std::string> start_and_end() {
    member_ = std::jthread([](std::stop_token end) {
      while (!end.stop_requested()) std::this_thread::yield();
    });
    co_return co_await run_blocking([] { return std::string("started"); });
  }
  SERVICE_METHOD(start_and_leave, (), public = true, role = "viewer");
  std::string start_and_leave() {
    std::thread([folder = data_dir()] { std::thread(work, folder).join(); }).detach();
    kept_future = std::async(std::launch::async, [] {});
    return data_dir();
  }

 private:
  std::jthread member_;
};
EXPORT_SERVICE(Run)
)";

constexpr std::string_view service_with_handler = R"(
#include <csignal>
#include <cstdio>

#include <p2p/service.hpp>
using namespace p2p;

static struct Journal {
  std::string file;
  ~Journal() { if (!file.empty()) std::fclose(std::fopen(file.c_str(), "w")); }
} journal;

class Run : public BaseService {
 public:
  SERVICE_METHOD(handle, (), public = true, role = "viewer");
  std::string handle() {
    std::signal(SIGUSR2, [](int) {});
    journal.file = data_dir() + "/destroyed";
    return journal.file;
  }
};
EXPORT_SERVICE(Run)
)";

constexpr std::string_view service_with_members = R"(
#include <atomic>
#include <filesystem>
#include <thread>

#include <p2p/service.hpp>
#include <sanitizer/lsan_interface.h>
using namespace p2p;

class Run : public BaseService {
 public:
  SERVICE_METHOD(begin, (), public = true, role = "viewer");
  std::string begin() {
    const auto work = [this, end = data_dir() + "/end"] {
      for (; !std::filesystem::exists(end); ++rounds_) std::this_thread::sleep_for(std::chrono::milliseconds(1));
    };
    thread_ = std::thread(work);
    return data_dir();
  }

 private:
  std::atomic<int> rounds_ = 0;
  std::thread thread_;  // never joined: its destructor calls std::terminate
};
EXPORT_SERVICE(Run)
)";

/// Threads of this process.
std::ptrdiff_t thread_count() {
  return std::distance(fs::directory_iterator("/proc/self/task"), fs::directory_iterator());
}

bool reload(TestNode& node, const std::string& service) {
  const auto before = node.generation(service);
  node.services->force_load(service);
  return node.until_newer(service, before);
}

class CodeOfAnOldVersion : public testing::Test {
 protected:
  void run(std::string_view source) {
    node.put("mine/main.cpp", source);
    node.start();
    ASSERT_TRUE(node.until_status("mine", "running")) << node.log.text();
  }
#if __has_feature(address_sanitizer)
  __lsan::ScopedDisabler leaks_are_intended;  // an object whose threads still run is never destroyed
#endif
  TestNode node;
};

TEST_F(CodeOfAnOldVersion, stays_while_its_threads_run_and_goes_otherwise) {
  run(service_with_threads);
  ASSERT_EQ(node.call("mine", "start_and_end"), "started");
  ASSERT_TRUE(reload(node, "mine"));
  const auto before = thread_count();
  const std::string folder = node.call("mine", "start_and_leave");
  ASSERT_TRUE(reload(node, "mine"));
  const auto told =
      "mine: the old code (generation " + std::to_string(node.generation("mine") - 1) + ") stays in memory (";
  ASSERT_TRUE(node.until([&] { return node.log.has(told); })) << node.log.text();
  EXPECT_TRUE(node.log.has("2 threads that the service started are still running; stop threads in cleanup()"))
      << node.log.text();
  EXPECT_EQ(node.log.count("stays in memory"), 1u) << node.log.text();
  EXPECT_EQ(node.registry.versions().leaked(), 1u);

  node.folder.write(folder.substr(node.folder.path("").size()) + "/end", "");
  EXPECT_TRUE(node.until([&] { return thread_count() <= before; }));
}

TEST_F(CodeOfAnOldVersion, stays_with_a_thread_that_nobody_joins) {
#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
  GTEST_SKIP() << "ThreadSanitizer reports such a thread, rightly";
#endif
#endif
  run(service_with_members);
  const auto before = thread_count();
  const std::string folder = node.call("mine", "begin");
  ASSERT_TRUE(reload(node, "mine"));
  ASSERT_TRUE(node.until([&] { return node.log.has("the service's destructor called std::terminate"); }))
      << node.log.text();
  EXPECT_EQ(node.registry.versions().leaked(), 1u);
  node.folder.write(folder.substr(node.folder.path("").size()) + "/end", "");
  EXPECT_TRUE(node.until([&] { return thread_count() <= before; }));
}

TEST_F(CodeOfAnOldVersion, stays_callable_after_its_static_variables_were_destroyed) {
  run(service_with_handler);
  const std::string file = node.call("mine", "handle");
  fs::create_directories(fs::path(file).parent_path());
  ASSERT_TRUE(reload(node, "mine"));
  ASSERT_TRUE(node.until([&] {
    return node.log.has("until the node exits: signal() may have pointers to it");
  })) << node.log.text();
  EXPECT_TRUE(fs::exists(file));
  fs::remove(file);
  ::raise(SIGUSR2);
  std::signal(SIGUSR2, SIG_DFL);
  EXPECT_EQ(node.registry.versions().leaked(), 0u);
}

}  // namespace
}  // namespace p2p
