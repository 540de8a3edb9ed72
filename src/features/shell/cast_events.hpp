// Reads the events of a recording (recorder.hpp). No I/O. Threads: any.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace p2p {

struct CastEvent {
  double time = 0;  ///< seconds since the start
  char code = 'o';  ///< o: output, r: resize, m: marker
  std::string text;
};

/// None for the header, and for a damaged line.
[[nodiscard]] std::optional<CastEvent> parse_cast_event(std::string_view line);

/// Why the shell ended, from the last bytes of its recording. None when the end was not recorded.
[[nodiscard]] std::optional<std::string> recorded_end(std::string_view tail);

}  // namespace p2p
