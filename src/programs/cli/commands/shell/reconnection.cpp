#include "cli/commands/shell/reconnection.hpp"

#include <mutex>

#include <sys/eventfd.h>

#include "base/interrupted.hpp"
#include "base/time/backoff.hpp"
#include "net/loop/detached_thread.hpp"

namespace p2p {
namespace {

constexpr Backoff<std::chrono::milliseconds> reconnection_pauses{std::chrono::milliseconds(100),
                                                                 std::chrono::seconds(2)};
constexpr std::chrono::seconds reconnection_request_time{10};

/// A node that has just restarted rejects other nodes until it knows them again. So `forbidden` and `unauthenticated` are
/// final only from the first request, which checks the user.
bool is_final_refusal(const Error& error, bool has_access) {
  const Errc code = error.code();
  if (code == Errc::forbidden || code == Errc::unauthenticated) return !has_access;
  return code == Errc::not_found || code == Errc::invalid_params;
}

}  // namespace

/// open_channel cannot be interrupted, so the thread is never joined. It uses the session only under the mutex.
struct Reconnection::Shared {
  std::mutex mutex;
  NodeSession* session = nullptr;  // null: abandoned
  Result<Channel> result = fail(interrupted_error());
  const UniqueFd done{::eventfd(0, EFD_CLOEXEC)};

  void run(const ChannelAddress& to) {
    std::unique_lock lock(mutex);
    for (std::uint64_t failures = 0;
         session != nullptr && session->client().wait(reconnection_pauses.pause(failures)); ++failures) {
      const Result<ChannelAccess> access = session->channel_access(to.node, reconnection_request_time);
      lock.unlock();
      Result<Channel> channel = access ? open_channel(*access, to) : fail(access.error());
      lock.lock();
      result = std::move(channel);
      if (result || is_final_refusal(result.error(), access.has_value())) break;
    }
    (void)::eventfd_write(done.get(), 1);
  }
};

Reconnection::Reconnection(NodeSession& session, ChannelAddress to)
    : client_(session.client()), loop_(client_.loop()), shared_(std::make_shared<Shared>()) {
  shared_->session = &session;
  run_detached([shared = shared_, to = std::move(to)] { shared->run(to); });
}

Reconnection::~Reconnection() {
  if (!shared_) return;
  loop_.post([&client = client_] { client.cancel(); });
  const std::scoped_lock lock(shared_->mutex);
  shared_->session = nullptr;
}

int Reconnection::fd() const { return shared_->done.get(); }

Result<Channel> Reconnection::take() {
  const std::shared_ptr<Shared> shared = std::move(shared_);
  const std::scoped_lock lock(shared->mutex);
  return std::move(shared->result);
}

}  // namespace p2p
