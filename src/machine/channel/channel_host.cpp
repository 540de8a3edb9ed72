#include "channel/channel_host.hpp"

#include <algorithm>
#include <thread>

#include <pthread.h>
#include <sys/eventfd.h>

#include "base/threads/pool_job.hpp"
#include "channel/sockets.hpp"
#include "channel/task.hpp"
#include "channel/task_launch.hpp"

namespace p2p {
namespace {

struct RelayThread {
  RelayThread() = default;
  RelayThread(const RelayThread&) = delete;
  RelayThread& operator=(const RelayThread&) = delete;
  /// Does not block for long, because the thread waits only in poll.
  ~RelayThread() {
    (void)::eventfd_write(stop.get(), 1);
    if (thread.joinable()) thread.join();
  }

  const UniqueFd stop{::eventfd(0, EFD_CLOEXEC)};
  std::function<void(const SpliceTotals&)> on_end;
  std::thread thread;
};

}  // namespace

ChannelHost::ChannelHost(Executor& loop, std::string program, StartInService start_in_service,
                         KillInService kill_in_service)
    : loop_(loop),
      program_(std::move(program)),
      start_in_service_(std::move(start_in_service)),
      kill_in_service_(std::move(kill_in_service)) {}

const ChannelKind* ChannelHost::find(std::string_view kind) const {
  const auto found = std::ranges::find(kinds_, kind, &ChannelKind::name);
  return found == kinds_.end() ? nullptr : &*found;
}

void ChannelHost::start_task(TaskRequest request, SocketDone done) {
  if (request.service) return start_service_task(std::move(request), std::move(done));
  launch([program = program_, request = std::move(request)] { return launch_task(program, request); },
         std::move(done));
}

void ChannelHost::start_service_task(TaskRequest request, SocketDone done) {
  if (!request.service || !start_in_service_)
    return done(fail(Errc::internal, "this node cannot start a task in a service's environment"));
  if (!request.user.empty())
    return done(fail(Errc::invalid_params, "--in and --as exclude each other; give only one of them"));
  if (const auto& owned = request.service->owned_services;
      owned ? std::ranges::count(*owned, request.service->name) == 0 : request.is_by_rule)
    return done(
        fail(Errc::forbidden, "--in: requires the admin role, or a rule for own:" + request.service->name));
  auto ends = socket_pair();
  if (!ends) return done(fail(ends.error()));
  const TaskService service = *request.service;
  std::vector<std::string> command{program_, std::string(task_verb), request.kind,
                                   std::string(in_service_flag)};
  auto started = [this, alive = std::weak_ptr(alive_), socket = std::move(ends->first),
                  request = std::move(request), done = std::move(done)](const Result<void>& result) mutable {
    if (alive.expired()) return;
    if (!result) return done(fail(result.error()));
    // The task does nothing before it is greeted, and ends when its socket is closed.
    if (request.service->is_cancelled && request.service->is_cancelled())
      return done(fail(Errc::unavailable, "it was stopped while its environment was being prepared"));
    launch([socket = std::move(socket),
            request = std::move(request)]() mutable { return greet_task(std::move(socket), request); },
           std::move(done));
  };
  start_in_service_(service, std::move(command), std::move(ends->second), std::move(started));
}

void ChannelHost::launch(Launch work, SocketDone done) {
  waiting_.emplace_back(std::move(work), std::move(done));
  launch_next();
}

void ChannelHost::launch_next() {
  if (launching_ == max_launching || waiting_.empty()) return;
  ++launching_;
  std::pair<Launch, SocketDone> next = std::move(waiting_.front());
  waiting_.pop_front();
  run_on_pool(loop_, alive_, std::move(next.first),
              [this, done = std::move(next.second)](Result<UniqueFd> socket) mutable {
                --launching_;
                launch_next();
                done(std::move(socket));
              });
}

ChannelHost::Relay ChannelHost::relay(SpliceEnd first, SpliceEnd second,
                                      std::function<void(const SpliceTotals&)> on_end) {
  detect_dead_peer(first.socket);
  detect_dead_peer(second.socket);
  auto relay = std::make_shared<RelayThread>();
  relay->on_end = std::move(on_end);
  const auto report = [&loop = loop_, weak = std::weak_ptr(relay)](SpliceTotals totals) {
    loop.post([weak, totals] {
      if (const auto kept = weak.lock()) kept->on_end(totals);
    });
  };
  auto work = [report, stop = relay->stop.get(), first = std::move(first),
               second = std::move(second)]() mutable {
    (void)::pthread_setname_np(::pthread_self(), "channel");
    try {
      report(splice_sockets(std::move(first), std::move(second), stop));
    } catch (const std::bad_alloc&) {
      report({});
    }
  };
  // Without a descriptor or a thread, both sockets are closed, which their peers report as a lost connection.
  try {
    if (relay->stop) relay->thread = std::thread(std::move(work));
  } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch): reported below
  }
  if (!relay->thread.joinable()) report({});
  return relay;
}

}  // namespace p2p
