// A canonical form of parameters for cache keys: equal for calls that mean the same. The order of members
// does not matter, nor whether a default value is given or left out. The result is binary.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include <p2p/method.hpp>

namespace p2p {

/// Appends the canonical form of `value`. As in JSON, 1.0 equals 1.
void append_canonical(const Value& value, std::string& out);

class ParamsKey {
 public:
  /// `declared`: the parameters in their declared order, with their defaults.
  explicit ParamsKey(const std::vector<Parameter>& declared);

  /// Appends the canonical form of `params`, an object or null. Undeclared names count as well: the caller
  /// must get the method's error and not a cached result.
  void append(const Value& params, std::string& out) const;

 private:
  struct Declared {
    std::string name;
    std::string absent;  // appended when the parameter is not given
  };
  std::vector<Declared> declared_;
};

}  // namespace p2p
