#include "deploy/packages/package_access.hpp"

#include "base/threads/pool_job.hpp"

namespace p2p {
namespace {

Value description_of(const std::string& hash, const PackageStore::Progress& progress) {
  return Value{{"package", hash},
               {"size", progress.size > 0 ? Value(static_cast<std::int64_t>(progress.size)) : Value()},
               {"received", static_cast<std::int64_t>(progress.received)},
               {"complete", progress.complete}};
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

Result<void> PackageAccess::begin_piece() {
  if (pieces_ >= max_pieces)
    return fail(Errc::overloaded,
                "this node is transferring too many service packages at once; try again in a second",
                Value{{"retry_after", 1}});
  ++pieces_;
  return {};
}

void PackageAccess::add(std::string_view hash, std::uint64_t offset, std::uint64_t size, std::string piece,
                        Done done) {
  if (auto begun = begin_piece(); !begun) return done(fail(begun.error()));
  run_on_pool(
      loop_, alive_,
      [store = store_, name = std::string(hash), offset, size, bytes = std::move(piece)]() -> Result<Value> {
        const Result<PackageStore::Progress> added = store.add(name, offset, bytes, size);
        if (!added) return fail(added.error());
        return description_of(name, *added);
      },
      [this, done = std::move(done)](Result<Value> added) mutable {
        --pieces_;
        done(std::move(added));
      });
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

void PackageAccess::read(std::string_view node, std::string_view hash, std::uint64_t offset,
                         std::move_only_function<void(Result<std::string>)> done) {
  if (auto begun = begin_piece(); !begun) return done(fail(begun.error()));
  run_on_pool(
      loop_, alive_,
      [store = store_, name = std::string(hash), offset, reader = std::string(node),
       is_deployed = is_deployed_(node, hash), now = loop_.clock().wall()]() -> Result<std::string> {
        // This node's table may be the older one. After not_found the other node asks the next, whatever its release.
        if (!is_deployed && !store.is_shared(name, now))
          return fail(Errc::not_found, "no package of this name is deployed to " + reader);
        return store.read(name, offset);
      },
      [this, done = std::move(done)](Result<std::string> piece) mutable {
        --pieces_;
        done(std::move(piece));
      });
}

}  // namespace p2p
