#include "deploy/packages/chunk_fetch.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

#include <fmt/format.h>

#include "base/threads/pool_job.hpp"

namespace p2p {
namespace {

/// The first finds what is missing, and the second completes the package, unless a chunk was damaged or has been removed.
constexpr int max_assemblies = 4;

/// Stores a batch that must begin with the first of `asked`. Returns how many of them it has brought.
Result<std::size_t> store_batch(const PackageStore& store, const std::string& owner,
                                const std::vector<ChunkId>& asked, std::string_view batch) {
  const Result<std::vector<CompressedChunk>> chunks = read_chunk_batch(batch);
  if (!chunks) return fail(chunks.error());
  if (!std::ranges::equal(*chunks, asked | std::views::take(chunks->size()), {}, &CompressedChunk::id))
    return fail(Errc::invalid_request, "it has sent other chunks than were requested");
  if (auto added = store.add_chunks(owner, *chunks); !added) return fail(added.error());
  return chunks->size();
}

}  // namespace

/// All coordinators are asked at once, because one that has just lost power would be waited for a minute.
void ChunkFetch::start(Done done) {
  done_ = std::move(done);
  std::vector<std::string> coordinators;
  std::ranges::copy_if(nodes_, std::back_inserter(coordinators), sources_.is_coordinator);
  if (coordinators.empty()) return finish(fail(Errc::not_found, "no other coordinator is alive"));
  awaited_indexes_ = coordinators.size();
  const std::weak_ptr<const void> alive = alive_;
  for (const std::string& node : coordinators) {
    if (alive.expired()) return;
    sources_.read_index(node, hash_, [this, alive](const Result<std::string>& response) {
      if (!alive.expired() && !index_) on_index(response);
    });
  }
}

void ChunkFetch::on_index(const Result<std::string>& response) {
  if (response && response->empty()) return finish(fail(Errc::not_found, "the package is kept whole"));
  if (Result<ChunkIndex> index = response ? read_chunk_index(*response) : fail(response.error())) {
    index_digest_ = digest_of_index(*index);
    index_ = std::make_shared<const ChunkIndex>(*std::move(index));
    return assemble();
  }
  if (--awaited_indexes_ == 0) finish(fail(Errc::not_found, "no coordinator has sent an index"));
}

std::uint64_t ChunkFetch::progress() const {
  if (!index_ || assemblies_ == 0) return 0;
  return missing_.empty() ? index_->package_size() : index_->chunks[missing_.front()].offset;
}

void ChunkFetch::assemble() {
  run_on_pool(
      loop_, alive_,
      [store = store_, hash = hash_, index = index_] {
        return store.assemble(hash, *index, FileHashes::included);
      },
      [this](const Result<std::vector<std::size_t>>& missing) {
        if (!missing && missing.error().code() == Errc::unavailable) return finish(fail(missing.error()));
        if (!missing) return finish(fail(Errc::not_found, missing.error().message()));
        if (missing->empty()) return finish({});
        if (++assemblies_ == max_assemblies)
          return finish(fail(Errc::unavailable,
                             fmt::format("package {}: its chunks keep getting lost or damaged; check this "
                                         "node's disk",
                                         short_hash(hash_))));
        missing_.assign(missing->begin(), missing->end());
        request_chunks();
      });
}

void ChunkFetch::request_chunks() {
  if (missing_.empty()) return assemble();
  if (nodes_.empty()) {
    if (!problem_) return finish(fail(Errc::not_found, "no node has these chunks"));
    return finish(fail(Errc::unavailable, fmt::format("package {}: cannot be fetched from another node: {}",
                                                      short_hash(hash_), problem_->message())));
  }
  ChunkRequest request{index_digest_, {}};
  std::ranges::copy(missing_ | std::views::take(max_batch_chunks), std::back_inserter(request.numbers));
  sources_.read_chunks(nodes_.front(), hash_, request,
                       [this, alive = std::weak_ptr(alive_)](Result<std::string> batch) {
                         if (alive.expired()) return;
                         if (!batch) return try_next_node(std::move(batch.error()));
                         add_batch(*std::move(batch));
                       });
}

void ChunkFetch::add_batch(std::string batch) {
  std::vector<ChunkId> asked;
  for (const std::size_t number : missing_ | std::views::take(max_batch_chunks))
    asked.push_back(index_->chunks[number].id);
  run_on_pool(
      loop_, alive_,
      [store = store_, owner = index_->owner, asked = std::move(asked), batch = std::move(batch)] {
        return store_batch(store, owner, asked, batch);
      },
      [this](Result<std::size_t> count) {
        if (!count && count.error().code() == Errc::unavailable) return finish(fail(count.error()));
        if (!count)
          return try_next_node({count.error().code(), nodes_.front() + ": " + count.error().message()});
        missing_.erase(missing_.begin(), missing_.begin() + static_cast<std::ptrdiff_t>(*count));
        has_advanced_ = true;
        request_chunks();
      });
}

/// A long transfer may be interrupted many times, so a node that has advanced it gets another turn.
void ChunkFetch::try_next_node(Error why) {
  if (why.code() != Errc::not_found && why.code() != Errc::method_not_allowed) problem_ = std::move(why);
  if (std::exchange(has_advanced_, false)) nodes_.push_back(nodes_.front());
  nodes_.pop_front();
  request_chunks();
}

void ChunkFetch::finish(Result<void> result) {
  alive_.reset();  // late responses of other coordinators
  Done done = std::move(done_);
  done(std::move(result));
}

}  // namespace p2p
