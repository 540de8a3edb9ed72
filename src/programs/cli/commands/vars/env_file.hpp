// Reads a .env file, in the forms that docs/reference/variables.md lists. Any part of a faulty line may be a secret, so errors
// give only its number.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

struct EnvFile {
  static constexpr std::size_t max_bytes = std::size_t{2} << 20;  ///< all of a cluster's variables, as UTF-16

  std::map<std::string, std::string> values;
  std::vector<std::string> warnings;  ///< where another program might read another value

  [[nodiscard]] static Result<EnvFile> parse(std::string_view bytes);
};

}  // namespace p2p
