#include "cli/commands/self_test/environment.hpp"

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <system_error>

#include <stdlib.h>

#include "cli/output/errors.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds poll_interval{50};

}  // namespace

Result<std::unique_ptr<SelfTestEnvironment>> SelfTestEnvironment::make(const Clock& clock,
                                                                       std::chrono::milliseconds timeout) {
  std::unique_ptr<SelfTestEnvironment> environment(new SelfTestEnvironment(clock, timeout));
  std::error_code error;
  std::string folder = (std::filesystem::temp_directory_path(error) / "p2p_admin-test-XXXXXX").string();
  if (error || ::mkdtemp(folder.data()) == nullptr)
    return fail(Errc::unavailable,
                "cannot create a temporary folder: " +
                    (error ? error.message() : std::generic_category().message(errno)),
                Value{{"hint", "set TMPDIR to a writable folder"}});
  environment->folder_ = std::move(folder);
  for (const char* part : {"state", "services", "home"}) {
    std::filesystem::create_directory(environment->folder_ + '/' + part, error);
    std::filesystem::permissions(environment->folder_ + '/' + part, std::filesystem::perms::owner_all, error);
  }
  environment->signals_.emplace(environment->loop_, std::initializer_list<int>{SIGINT, SIGTERM, SIGHUP},
                                [raw = environment.get()](int) { raw->interrupt(); });
  return environment;
}

SelfTestEnvironment::~SelfTestEnvironment() {
  std::error_code ignored;
  if (!kept_ && !folder_.empty()) std::filesystem::remove_all(folder_, ignored);
}

Result<void> SelfTestEnvironment::wait_until(const Condition& look) {
  const Instant end = loop_.clock().now() + timeout_;
  for (;;) {
    if (interrupted_) return fail(interrupted_error());
    const std::string problem = look();
    if (interrupted_) return fail(interrupted_error());
    if (problem.empty()) return {};
    if (loop_.clock().now() >= end) return fail(Errc::timeout, problem);
    const auto timer = loop_.post_at(loop_.clock().now() + poll_interval, [this] { loop_.stop(); });
    on_interrupt(&timer, [this] { loop_.stop(); });
    loop_.run();
    remove_interrupt_job(&timer);
    loop_.cancel(timer);
  }
}

void SelfTestEnvironment::on_interrupt(const void* owner, std::function<void()> job) {
  interrupt_jobs_.emplace_back(owner, std::move(job));
}

void SelfTestEnvironment::remove_interrupt_job(const void* owner) {
  std::erase_if(interrupt_jobs_, [&](const auto& entry) { return entry.first == owner; });
}

void SelfTestEnvironment::interrupt() {
  interrupted_ = true;
  signals_.reset();  // a second signal ends the program and its children at once
  const auto waiting = interrupt_jobs_;
  for (const auto& [owner, job] : waiting) job();
}

}  // namespace p2p
