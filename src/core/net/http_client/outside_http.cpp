#include "net/http_client/outside_http.hpp"

#include <map>
#include <mutex>

#include "net/impl/libcurl.hpp"
#include "net/impl/outside_transfer.hpp"
#include "net/loop/detached_thread.hpp"

namespace p2p {

struct OutsideHttp::Shared : std::enable_shared_from_this<Shared> {
  explicit Shared(Executor& executor) : loop(executor) {}

  Result<OutsideResponse> transfer(const OutsideRequest& request) {
    if (const Result<void> loaded = load_libcurl(); !loaded) return fail(loaded.error());
    CurlHandle handle = request.keeps_connection ? exchange_kept(nullptr) : nullptr;
    Result<OutsideResponse> response = transfer_with_libcurl(request, handle, is_cancelled);
    // After a failure the name is resolved again, as the server may have moved.
    if (request.keeps_connection && response && response->status < 500) exchange_kept(std::move(handle));
    return response;
  }

  CurlHandle exchange_kept(CurlHandle handle) {
    const std::lock_guard lock(mutex);
    return std::exchange(kept, std::move(handle));
  }

  void finish(std::uint64_t id, Result<OutsideResponse> response) {
    const std::lock_guard lock(mutex);
    if (is_cancelled) return;  // the loop may be gone
    loop.post([self = shared_from_this(), id, response = std::move(response)]() mutable {
      if (auto entry = self->callbacks.extract(id)) entry.mapped()(std::move(response));
    });
  }

  /// For lack of threads, file descriptors or memory.
  void give_up(std::uint64_t id, const std::exception& error) {
    finish(id, fail(Errc::unavailable, std::string("cannot start the request: ") + error.what()));
  }

  Executor& loop;
  std::mutex mutex;
  std::atomic<bool> is_cancelled = false;  // set under the mutex
  CurlHandle kept;
  // The loop's own, so that no callback is destroyed on another thread:
  std::map<std::uint64_t, Done> callbacks;
  std::uint64_t last_id = 0;
};

OutsideHttp::OutsideHttp(Executor& loop) : shared_(std::make_shared<Shared>(loop)) {}

OutsideHttp::~OutsideHttp() {
  shared_->callbacks.clear();
  const std::lock_guard lock(shared_->mutex);
  shared_->is_cancelled = true;
}

void OutsideHttp::send(OutsideRequest request, Done done) {
  const std::uint64_t id = ++shared_->last_id;
  shared_->callbacks.emplace(id, std::move(done));
  try {
    run_detached([shared = shared_, id, request = std::move(request)] {
      try {
        shared->finish(id, shared->transfer(request));
      } catch (const std::exception& error) {
        shared->give_up(id, error);
      }
    });
  } catch (const std::exception& error) {
    shared_->give_up(id, error);
  }
}

Result<void> OutsideHttp::check_libcurl() { return load_libcurl(); }

}  // namespace p2p
