#include "deploy/packages/package_fetches.hpp"

#include <algorithm>

#include "base/threads/pool_job.hpp"

namespace p2p {

void PackageFetches::get(const std::string& hash, Done done, const std::string& holder) {
  Fetch& fetch = fetches_[hash];
  fetch.waiting.push_back(std::move(done));
  if (!holder.empty()) fetch.holder = holder;
  start_next();
}

std::uint64_t PackageFetches::progress(const std::string& hash) const {
  const auto found = fetches_.find(hash);
  if (found == fetches_.end()) return 0;
  if (found->second.running) return found->second.progress();
  std::uint64_t others = 0;
  for (const auto& [name, fetch] : fetches_) others += fetch.progress();
  return others;
}

void PackageFetches::start_next() {
  auto running = std::ranges::count_if(fetches_, [](const auto& fetch) { return fetch.second.running; });
  for (auto& [hash, fetch] : fetches_) {
    if (fetch.running || running >= static_cast<std::ptrdiff_t>(max_running)) continue;
    fetch.running = true;
    ++running;
    fetch.nodes = sources_.nodes();
    if (std::erase(fetch.nodes, fetch.holder) > 0) fetch.nodes.insert(fetch.nodes.begin(), fetch.holder);
    look(hash);
  }
}

/// Resumes where this node, or another one of this machine, has stopped.
void PackageFetches::look(const std::string& hash) {
  run_on_pool(
      loop_, alive_, [store = store_, hash] { return store.progress(hash); },
      [this, hash](const PackageStore::Progress& progress) {
        if (progress.complete) return finish(hash, {});
        if (!fetches_.at(hash).in_chunks) return try_chunks(hash);
        fetches_.at(hash).begun_at = progress.received;
        read_piece(hash, progress.received);
      });
}

void PackageFetches::try_chunks(const std::string& hash) {
  Fetch& fetch = fetches_.at(hash);
  fetch.in_chunks = std::make_unique<ChunkFetch>(loop_, store_, sources_, hash, fetch.nodes);
  fetch.in_chunks->start([this, hash](const Result<void>& fetched) {
    if (!fetched && fetched.error().code() == Errc::not_found) return look(hash);
    finish(hash, fetched);
  });
}

void PackageFetches::read_piece(const std::string& hash, std::uint64_t offset) {
  Fetch& fetch = fetches_.at(hash);
  fetch.received = std::max(fetch.received, offset);
  if (fetch.nodes.empty()) {
    const std::string name = "package " + std::string(short_hash(hash));
    if (!fetch.problem)
      return finish(hash, fail(Errc::unavailable, name + ": cannot be fetched from another node: " +
                                                      fetch.problem.error().message()));
    return finish(hash, fail(Errc::not_found, name + ": no reachable node has it; deploy it again"));
  }
  sources_.read(fetch.nodes.front(), hash, offset,
                [this, alive = std::weak_ptr(alive_), hash, offset](Result<std::string> piece) {
                  if (alive.expired()) return;
                  piece ? add_piece(hash, offset, *std::move(piece))
                        : on_lost_piece(hash, offset, std::move(piece.error()));
                });
}

void PackageFetches::add_piece(const std::string& hash, std::uint64_t offset, std::string piece) {
  if (offset == 0 && piece.empty())
    return try_next_node(
        hash,
        Error(
            Errc::not_found,
            "another node sent an empty copy of the service's files for a deployment; trying the next node"));
  const bool is_last = piece.size() < package_piece;
  run_on_pool(
      loop_, alive_,
      [store = store_, hash, offset, is_last, bytes = std::move(piece)] {
        return store.add(hash, offset, bytes, is_last ? offset + bytes.size() : store.max_bytes());
      },
      [this, hash](Result<PackageStore::Progress> progress) {
        if (progress) return progress->complete ? finish(hash, {}) : read_piece(hash, progress->received);
        if (progress.error().code() == Errc::unavailable) return finish(hash, fail(progress.error()));
        on_wrong_bytes(hash, std::move(progress.error()));
      });
}

/// A long transfer may be interrupted many times, so a node that has advanced it gets another turn.
void PackageFetches::on_lost_piece(const std::string& hash, std::uint64_t offset, Error why) {
  Fetch& fetch = fetches_.at(hash);
  if (offset > std::max(fetch.begun_at, fetch.interrupted_at)) {
    fetch.interrupted_at = offset;
    fetch.nodes.push_back(fetch.nodes.front());
  }
  try_next_node(hash, std::move(why));
}

/// The store has discarded the bytes. If some came from another source, this node's may be right, so it is asked again.
void PackageFetches::on_wrong_bytes(const std::string& hash, Error why) {
  fetches_.at(hash).begun_at > 0 ? look(hash) : try_next_node(hash, std::move(why));
}

void PackageFetches::try_next_node(const std::string& hash, Error why) {
  Fetch& fetch = fetches_.at(hash);
  if (why.code() != Errc::not_found && why.code() != Errc::method_not_allowed)
    fetch.problem = fail(std::move(why));
  fetch.nodes.erase(fetch.nodes.begin());
  look(hash);
}

void PackageFetches::finish(const std::string& hash, const Result<void>& result) {
  auto fetch = fetches_.extract(hash);
  for (Done& done : fetch.mapped().waiting) done(result);
  start_next();
}

}  // namespace p2p
