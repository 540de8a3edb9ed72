#include "hosting/compiling/compiler.hpp"

#include <algorithm>
#include <filesystem>
#include <limits>
#include <utility>

#include "base/files/read_text.hpp"
#include "hosting/accounts/account_package.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds version_timeout{10};  // for --version

/// `variable`: "NAME=value"; replaces the one of that name.
void set_variable(std::vector<std::string>& environment, const std::string& variable) {
  const std::string_view name = std::string_view(variable).substr(0, variable.find('=') + 1);
  std::erase_if(environment, [&](const std::string& other) { return other.starts_with(name); });
  environment.push_back(variable);
}

// bytes of a successful command's output, of which there usually are none
constexpr std::size_t max_output_read = 256 * 1024;

/// Whether a command that has succeeded printed something about the precompiled header.
bool mentions_header(const std::string& output) {
  std::error_code error;
  const auto size = std::filesystem::file_size(output, error);
  return !error && size > 0 &&
         (size > max_output_read ||
          read_text(output, max_output_read).find(sdk_header_mark) != std::string::npos);
}

}  // namespace

struct Compiler::Build {
  CompileTask task;
  Job started;
  Done done;
  std::size_t next = 0;
  bool has_header = false;  ///< the running command uses the precompiled header
  Instant began{};
  std::unique_ptr<ChildProcess> child;
  std::unique_ptr<AccountProcess> unit;
};

Compiler::Compiler(Loop& loop, Settings settings) : loop_(loop), settings_(std::move(settings)) {}

Compiler::~Compiler() {
  if (look_timer_ != 0) loop_.cancel(look_timer_);
}

/// The compiler gets a clean environment: no secrets of the node, and no ccache wrapper.
ChildSpec Compiler::spec(const Arguments& command, const std::string& directory,
                         const std::string& temporary) const {
  ChildSpec spec;
  spec.argv = command;
  spec.environment = {"PATH=/usr/local/bin:/usr/bin:/bin",
                      "LANG=C",
                      "LC_ALL=C",
                      "CCACHE_DISABLE=1",
                      "HOME=" + temporary,
                      "TMPDIR=" + temporary};
  spec.directory = directory;
  spec.time_limit = settings_.timeout;
  spec.nice = niceness;
  spec.data_size = memory_limit;  // not its address space, of which a linker reserves much for each core
  return spec;
}

std::string Compiler::missing_compiler_text() const {
  return "no compiler (" + settings_.program + " not found); install it, or provide a compiled .so";
}

void Compiler::version(std::function<void(const HostingResult<std::string>&)> done) {
  if (!version_.empty()) return done(version_);
  version_callbacks_.push_back(std::move(done));
  if (version_process_ != nullptr) return;
  ChildSpec command = spec({settings_.program, "--version"}, {}, "/nonexistent");
  command.time_limit = version_timeout;
  auto child = ChildProcess::start(loop_, command, [this](const ChildResult& result) {
    version_process_.reset();
    if (result.ok() && !result.output.empty()) return on_version(result.output);
    if (result.not_started)
      return on_version(failed_step("compile", result.not_started->code() == Errc::not_found
                                                   ? missing_compiler_text()
                                                   : result.not_started->message()));
    on_version(failed_step("compile", settings_.program + " --version failed: check that it is a compiler"));
  });
  if (child)
    version_process_ = *std::move(child);
  else
    on_version(failed_step("compile", child.error().code() == Errc::not_found ? missing_compiler_text()
                                                                              : child.error().message()));
}

void Compiler::on_version(const HostingResult<std::string>& version) {
  if (version) version_ = *version;
  for (const auto& done : std::exchange(version_callbacks_, {})) done(version);
}

void Compiler::compile(CompileTask task, Job started, Done done) {
  auto build = std::make_unique<Build>();
  build->task = std::move(task);
  build->started = std::move(started);
  build->done = std::move(done);
  queue_.push_back(std::move(build));
  start_next();
}

void Compiler::cancel(const std::string& service) {
  const auto is_it = [&](const std::unique_ptr<Build>& build) { return build->task.service == service; };
  std::erase_if(queue_, is_it);
  std::erase_if(running_, is_it);
  start_next();
}

bool Compiler::is_waiting(std::string_view service) const {
  return std::ranges::any_of(queue_, [&](const auto& build) { return build->task.service == service; });
}

bool Compiler::has_room() {
  const int running = static_cast<int>(running_.size());
  if (running == 0 || settings_.jobs > 0) return running < std::max(1, settings_.jobs);
  return running < compilers_at_once(settings_.load(), running);
}

std::unique_ptr<Compiler::Build> Compiler::take_most_urgent() {
  auto first = queue_.begin();
  std::int64_t highest = std::numeric_limits<std::int64_t>::min();
  for (auto it = queue_.begin(); it != queue_.end(); ++it) {
    const std::int64_t urgency = (*it)->task.urgency ? (*it)->task.urgency() : 0;
    if (urgency <= highest) continue;
    highest = urgency;
    first = it;
  }
  std::unique_ptr<Build> build = std::move(*first);
  queue_.erase(first);
  return build;
}

void Compiler::start_next() {
  while (!queue_.empty() && has_room()) {
    running_.push_back(take_most_urgent());
    Build& build = *running_.back();
    build.began = loop_.clock().now();
    build.started();
    step(build);
  }
  if (queue_.empty() || settings_.jobs > 0 || look_timer_ != 0) return;
  look_timer_ = loop_.post_at(loop_.clock().now() + look_again, [this] {
    look_timer_ = 0;
    start_next();
  });
}

void Compiler::step(Build& build, bool with_header) {
  const CompileTask& task = build.task;
  if (build.next == task.commands.size()) return finish(build, {});
  const std::string header = with_header && task.header ? task.header(build.next) : std::string();
  build.has_header = !header.empty();
  const Arguments& command = task.commands[build.next];
  ChildSpec child = spec(header.empty() ? command : with_sdk_header(command, header), task.directory,
                         task.account ? "/tmp" : task.work + "/tmp");
  child.output_file = task.work + "/output-" + std::to_string(build.next);
  const auto spent = std::chrono::duration_cast<std::chrono::milliseconds>(loop_.clock().now() - build.began);
  for (const std::string& variable : task.environment) set_variable(child.environment, variable);
  child.time_limit = std::max(timeout_of(task) - spent,
                              std::chrono::milliseconds(1));  // the limit is for all commands together
  ++build.next;
  if (const auto started = run(build, std::move(child)); !started)
    finish(build, started.error().code() == Errc::not_found && task.environment.empty() && !task.account
                      ? missing_compiler_text()
                      : started.error().message());
}

Result<void> Compiler::run(Build& build, ChildSpec command) {
  const auto ended = [this, &build](const ChildResult& result) { on_command_ended(build, result); };
  if (build.task.account) {
    auto unit = AccountProcess::start(loop_, *build.task.account, std::move(command),
                                      {.limits = limits_of_tools}, ended);
    if (!unit) return fail(unit.error());
    build.unit = *std::move(unit);
    return {};
  }
  auto child = ChildProcess::start(loop_, command, ended);
  if (!child) return fail(child.error());
  build.child = *std::move(child);
  return {};
}

void Compiler::on_command_ended(Build& build, const ChildResult& result) {
  const std::string output = build.task.work + "/output-" + std::to_string(build.next - 1);
  if (build.has_header && !result.timed_out && (!result.ok() || mentions_header(output))) {
    --build.next;
    return step(build, false);
  }
  if (result.ok()) return step(build);
  if (result.not_started) return finish(build, result.not_started->message());
  const std::string& program = build.task.program;
  const auto limit_s = std::chrono::duration_cast<std::chrono::seconds>(timeout_of(build.task)).count();
  if (result.timed_out)
    return finish(build, program + " was stopped: it took longer than " + std::to_string(limit_s) + " s");
  if (build.unit && !build.unit->end_reason().empty())
    return finish(build, program + ' ' + build.unit->end_reason());
  if (result.signal != 0)
    return finish(build, program + " was killed by signal " + std::to_string(result.signal));
  finish(build, program + " exited with code " + std::to_string(result.exit_code));
}

void Compiler::finish(Build& build, std::string error) {
  const auto place =
      std::find_if(running_.begin(), running_.end(), [&](const auto& b) { return b.get() == &build; });
  CompileResult end;
  end.commands_run = build.next;
  end.error = std::move(error);
  end.duration = loop_.clock().now() - build.began;
  // Posted, because this may run inside the child's callback or inside compile().
  loop_.post([finished = std::move(*place), end = std::move(end)]() mutable {
    if (finished->done) finished->done(std::move(end));
  });
  running_.erase(place);
  start_next();
}

}  // namespace p2p
