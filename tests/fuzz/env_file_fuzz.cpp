// A .env file in any encoding gives an error, or valid names with text that JSON can carry.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/text/utf8.hpp"
#include "cli/commands/vars/env_file.hpp"
#include "model/var_name.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto file = p2p::EnvFile::parse({reinterpret_cast<const char*>(data), size});
  if (!file) return 0;
  for (const auto& [name, value] : file->values)
    if (!p2p::is_var_name(name) || !p2p::is_utf8(value) || value.contains('\0')) std::abort();
  return 0;
}
