// Texts in the parameters of cached methods, under every format.
#include <cstdint>
#include <cstdlib>

#include "cache/spelling.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  for (const char* format : {"date-time", "date", "time", "uuid", "ipv6", "path"})
    (void)p2p::plain_spelling(text, format);
  const auto plain = p2p::plain_spelling(text, ""), number = p2p::plain_spelling(text, "decimal");
  if (!plain || (number && number != plain && text != plain)) std::abort();
  return 0;
}
