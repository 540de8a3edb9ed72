#include "deploy/packages/package_access.hpp"

#include <fmt/format.h>

#include "base/secrets/digest.hpp"
#include "base/threads/pool_job.hpp"

namespace p2p {
namespace {

Value description_of(const std::string& hash, const PackageStore::Progress& progress) {
  return Value{{"package", hash},
               {"size", progress.size > 0 ? Value(static_cast<std::int64_t>(progress.size)) : Value()},
               {"received", static_cast<std::int64_t>(progress.received)},
               {"complete", progress.complete}};
}

/// Administrators can read every package anyway, so they share their chunks. The id tells users of one name apart.
std::string owner_of_chunks(const Caller& caller) {
  const std::string who = caller.role == Role::admin
                              ? "administrators"
                              : fmt::format("user {} {}", caller.user_id, caller.subject);
  return hex(as_text(sha256(who))).substr(0, 16);
}

}  // namespace

void PackageAccess::describe(std::string_view hash, Done done) {
  run_on_pool(
      loop_, alive_,
      [store = store_, name = std::string(hash)]() -> Result<Value> {
        if (!is_package_hash(name))
          return fail(Errc::not_found,
                      "no package has this name; a package's name is its hash, 64 hexadecimal digits");
        return description_of(name, store.progress(name));
      },
      std::move(done));
}

template <class Work, class Then>
void PackageAccess::transfer(Work work, Then done) {
  if (pieces_ >= max_pieces)
    return done(fail(Errc::overloaded,
                     "this node is transferring too many service packages at once; try again in a second",
                     Value{{"retry_after", 1}}));
  ++pieces_;
  run_on_pool(loop_, alive_, std::move(work), [this, done = std::move(done)](auto result) mutable {
    --pieces_;
    done(std::move(result));
  });
}

/// Only a small package may use the last room on the disk. Many small uploads count as a large one.
void PackageAccess::upload(const Caller& by, std::size_t bytes, std::move_only_function<Result<Value>()> work,
                           Done done) {
  if (by.role == Role::admin) return transfer(std::move(work), std::move(done));
  const std::string user = owner_of_chunks(by);
  const Result<UploadAllowance::Amount> used = allowance_.used_by(user, loop_.clock().now());
  if (!used) return done(fail(used.error()));
  const bool needs_room = used->bytes > small_package_bytes;
  transfer(
      [store = store_, bytes, needs_room, work = std::move(work)]() mutable -> Result<Value> {
        if (auto room = needs_room ? store.check_room(bytes) : Result<void>(); !room)
          return fail(room.error());
        return work();
      },
      [this, user, bytes, done = std::move(done)](Result<Value> result) mutable {
        if (result) {
          const Value& chunks = (*result)["stored"];
          const std::uint64_t files = chunks.is_null() ? 1 : static_cast<std::uint64_t>(chunks.as_int());
          allowance_.add(user, {.files = files, .bytes = bytes}, loop_.clock().now());
        }
        done(std::move(result));
      });
}

void PackageAccess::add(const Caller& by, std::string_view hash, std::uint64_t offset, std::uint64_t size,
                        std::string piece, Done done) {
  const std::size_t length = piece.size();
  upload(
      by, length,
      [store = store_, name = std::string(hash), offset, size, bytes = std::move(piece)]() -> Result<Value> {
        const Result<PackageStore::Progress> added = store.add(name, offset, bytes, size);
        if (!added) return fail(added.error());
        return description_of(name, *added);
      },
      std::move(done));
}

void PackageAccess::assemble(const Caller& by, std::string_view hash, std::string chunk_list, Done done) {
  const std::size_t length = chunk_list.size();
  upload(
      by, length,
      [store = store_, name = std::string(hash), owner = owner_of_chunks(by),
       list = std::move(chunk_list)]() -> Result<Value> {
        Result<std::vector<Chunk>> chunks = read_chunk_list(list);
        if (!chunks) return fail(chunks.error());
        const ChunkIndex index{owner, *std::move(chunks)};
        const Result<std::vector<std::size_t>> missing = store.assemble(name, index, FileHashes::omitted);
        if (!missing) return fail(missing.error());
        PackageStore::Progress progress{index.package_size(), index.package_size(), missing->empty()};
        Value numbers = Value::array();
        for (const std::size_t number : *missing) {
          progress.received -= index.chunks[number].size;
          numbers.push_back(static_cast<std::int64_t>(number));
        }
        Value response = description_of(name, progress);
        response.set("missing", std::move(numbers));
        return response;
      },
      std::move(done));
}

void PackageAccess::add_chunks(const Caller& by, std::string batch, Done done) {
  const std::size_t length = batch.size();
  upload(
      by, length,
      [store = store_, owner = owner_of_chunks(by), batch = std::move(batch)]() -> Result<Value> {
        const Result<std::vector<CompressedChunk>> chunks = read_chunk_batch(batch);
        if (!chunks) return fail(chunks.error());
        if (auto added = store.add_chunks(owner, *chunks); !added) return fail(added.error());
        return Value{{"stored", static_cast<std::int64_t>(chunks->size())}};
      },
      std::move(done));
}

void PackageAccess::share(std::string_view hash, std::chrono::seconds time, Done done) {
  if (!is_package_hash(hash)) return describe(hash, std::move(done));
  const std::string name(hash);
  fetches_.get(name, [this, name, time, done = std::move(done)](const Result<void>& fetched) mutable {
    if (!fetched) return done(fail(fetched.error()));
    run_on_pool(
        loop_, alive_,
        [store = store_, name, until = loop_.clock().wall() + time]() -> Result<Value> {
          if (auto shared = store.share(name, until); !shared) return fail(shared.error());
          return description_of(name, store.progress(name));
        },
        std::move(done));
  });
}

std::function<Result<std::string>()> PackageAccess::if_permitted(const Caller& node, std::string_view hash,
                                                                 Read read) const {
  return [store = store_, name = std::string(hash), reader = node.subject, read = std::move(read),
          is_deployed = is_deployed_(node, hash), now = loop_.clock().wall()]() -> Result<std::string> {
    // This node's table may be the older one. After not_found the other node asks the next, whatever its release.
    if (!is_deployed && !store.is_shared(name, now))
      return fail(Errc::not_found, "no package of this name is deployed to " + reader);
    return read(store, name);
  };
}

void PackageAccess::read(const Caller& node, std::string_view hash, std::uint64_t offset, BytesDone done) {
  const auto read = [offset](const PackageStore& store, const std::string& name) {
    return store.read(name, offset);
  };
  transfer(if_permitted(node, hash, read), std::move(done));
}

/// It is never refused as overloaded, since the node would then fetch the whole package.
void PackageAccess::read_index(const Caller& node, std::string_view hash, BytesDone done) {
  run_on_pool(loop_, alive_, if_permitted(node, hash, &PackageStore::read_index), std::move(done));
}

void PackageAccess::read_chunks(const Caller& node, std::string_view hash, ChunkRequest request,
                                BytesDone done) {
  auto read = [request = std::move(request)](const PackageStore& store, const std::string& name) {
    return store.read_chunks(name, request);
  };
  transfer(if_permitted(node, hash, std::move(read)), std::move(done));
}

}  // namespace p2p
