#include "cli/commands/setup/ssh_sessions.hpp"

#include <algorithm>
#include <list>

#include <unistd.h>

#include "base/secrets/random.hpp"
#include "cli/commands/setup/ssh_program.hpp"

namespace p2p {
namespace {

/// Each holds a copy of the package in memory.
constexpr std::size_t max_ssh_sessions = 16;
/// By default, sshd drops connections while 10 others are logging in (MaxStartups). This leaves room for other users.
constexpr std::size_t max_ssh_logins = 8;
constexpr int max_ssh_retries = 5;
constexpr std::chrono::milliseconds first_ssh_pause{500};  // doubles with each retry
constexpr std::chrono::milliseconds ssh_check_interval{100};
constexpr std::chrono::seconds ssh_progress_interval{15};

class SshSessions {
 public:
  SshSessions(const SshWork& work, P2PClient& client, CliContext& cli)
      : work_(work), client_(client), cli_(cli) {}

  void run() {
    while (next_ < work_.hosts.size() || !running_.empty()) {
      for (Running& each : running_)
        if (!each.ssh && cli_.clock.now() >= each.retry_at && may_log_in()) connect(each);
      while (next_ < work_.hosts.size() && running_.size() < max_ssh_sessions && may_log_in()) start(next_++);
      if (!client_.wait(ssh_check_interval)) interrupt();
      running_.remove_if([this](Running& each) { return each.result && !retry_later(each) && finish(each); });
      show_progress();
    }
  }

 private:
  struct Running {
    std::size_t host;
    SshSession session;
    std::unique_ptr<ChildProcess> ssh{};  // null between two attempts
    std::optional<ChildResult> result{};
    int retries = 0;
    Instant retry_at{};

    [[nodiscard]] bool has_sent_nothing() const { return ::lseek(session.input.get(), 0, SEEK_CUR) == 0; }
  };

  [[nodiscard]] bool may_log_in() const {
    const auto is_logging_in = [](const Running& each) {
      return each.ssh && !each.result && each.has_sent_nothing();
    };
    return std::cmp_less(std::ranges::count_if(running_, is_logging_in), login_limit_);
  }

  void start(std::size_t host) {
    Result<SshSession> session =
        client_.cancelled() ? fail(Errc::cancelled, "not started, because the command was interrupted")
                            : work_.prepare(host);
    if (session) return connect(running_.emplace_back(host, *std::move(session)));
    ChildResult result;
    result.not_started = session.error();
    work_.finish(host, result);
  }

  void connect(Running& each) {
    each.session.command.input = each.session.input.get();
    auto ssh = ChildProcess::start(client_.loop(), each.session.command,
                                   [&each](ChildResult result) { each.result = std::move(result); });
    if (ssh)
      each.ssh = *std::move(ssh);
    else
      each.result.emplace().not_started = ssh.error();
  }

  /// Also lowers the number of logins at once, since the server's limit may be lower or shared with others.
  bool retry_later(Running& each) {
    if (each.retries == max_ssh_retries || client_.cancelled() || !each.has_sent_nothing() ||
        !was_connection_dropped(*each.result))
      return false;
    if (each.retries == 0) {
      login_limit_ = std::max<std::size_t>(1, login_limit_ - 1);
      cli_.terminal.note(work_.hosts[each.host] +
                         ": the connection was closed before the login; trying again\n");
    }
    const std::chrono::milliseconds pause = first_ssh_pause * (1 << each.retries++);
    each.retry_at = cli_.clock.now() + pause + pause * static_cast<int>(random_.next() % 100) / 100;
    each.result.reset();
    each.ssh.reset();
    return true;
  }

  void interrupt() {
    for (Running& each : running_)
      if (!each.result) each.result.emplace().cancelled = true;
  }

  bool finish(const Running& done) {
    work_.finish(done.host, *done.result);
    shown_at_ = cli_.clock.now();
    return true;
  }

  void show_progress() {
    if (running_.empty() || cli_.clock.now() - shown_at_ < ssh_progress_interval) return;
    shown_at_ = cli_.clock.now();
    std::string hosts;
    for (const Running& each : running_) hosts += ' ' + work_.hosts[each.host];
    cli_.terminal.note("still waiting for" + hosts + '\n');
  }

  const SshWork& work_;
  P2PClient& client_;
  CliContext& cli_;
  SystemRandom random_;
  std::list<Running> running_;
  std::size_t next_ = 0, login_limit_ = max_ssh_logins;
  Instant shown_at_ = cli_.clock.now();
};

}  // namespace

void run_ssh_sessions(const SshWork& work, P2PClient& client, CliContext& cli) {
  SshSessions(work, client, cli).run();
}

}  // namespace p2p
