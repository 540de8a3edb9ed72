// An accepted cron expression is due again and again and has words.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "jobs/schedules/cron.hpp"
#include "jobs/schedules/schedule_spec.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const auto cron = p2p::Cron::parse(text, size % 2 == 0 ? "UTC" : "Europe/Berlin");
  if (const p2p::ScheduleSpec spec{std::string(text)};
      cron && (spec.in_words().empty() || spec.doubts().size() > 2))
    std::abort();
  std::int64_t at = 1'761'436'800;  // an hour before the end of daylight saving
  for (int i = 0; cron && i < 4; ++i) {
    const std::int64_t due = cron->next(at);
    if (due <= at || due % 60 != 0 || cron->next(due - 1) != due) std::abort();
    at = due;
  }
  return 0;
}
