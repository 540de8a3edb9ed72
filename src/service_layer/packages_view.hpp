// PackagesView: what the HTTP API needs to take in and pass on packages of services. Implemented by PackageAccess
// (src/node).
//
// Threads: the main loop. `done` runs there, in a later turn.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"

namespace p2p {

class PackagesView {
 public:
  using Done = std::move_only_function<void(Result<Value>)>;

  /// How much of a package is here: {"package","size","received","complete"}; `size` is null as long as it is unknown.
  virtual void describe(std::string_view hash, Done done) = 0;
  /// Adds a piece that begins at `offset`. `size`: of the whole package, or 0. Responds as `describe`.
  virtual void add(std::string_view hash, std::uint64_t offset, std::uint64_t size, std::string piece,
                   Done done) = 0;
  /// Reads a piece for another node; not_found unless the package is deployed to that node.
  virtual void read(std::string_view node, std::string_view hash, std::uint64_t offset,
                    std::move_only_function<void(Result<std::string>)> done) = 0;

 protected:
  ~PackagesView() = default;
};

}  // namespace p2p
