#include "state/generation.hpp"

#include <algorithm>

#include <fcntl.h>

#include "base/json/json.hpp"

namespace p2p {

std::uint64_t microseconds_of(WallTime time) {
  const auto count = std::chrono::floor<std::chrono::microseconds>(time).time_since_epoch().count();
  return static_cast<std::uint64_t>(std::max<std::int64_t>(count, 1));
}

Result<std::uint64_t> read_generation(const StateDir& state) {
  constexpr std::int64_t highest = INT64_MAX / 2;  // leaves room for later ones
  const Result<Secret> text = state.read(generation_file);
  if (!text && text.error().code() == Errc::not_found) return 0;
  if (!text) return fail(text.error());
  const Value number = json::parse(text->reveal()).value_or(Value());
  if (number.kind() != Value::Kind::integer || number.as_int() < 0 || number.as_int() > highest)
    return fail(Errc::unavailable, (state.path() / generation_file).native() + ": is damaged; delete it");
  return static_cast<std::uint64_t>(number.as_int());
}

Result<void> raise_generation(const StateDir& state, WallTime now) {
  constexpr std::uint64_t spread = 1'000'000;  // keeps two restores apart also when the clock is behind
  const std::uint64_t time = microseconds_of(now), before = read_generation(state).value_or(0);
  return state.write(generation_file,
                     std::to_string(time > before ? time : before + 1 + time % spread) + '\n');
}

std::string identity_of_file(const std::filesystem::path& path) {
  struct statx facts{};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME | STATX_CTIME, &facts) != 0) return {};
  const statx_timestamp made = (facts.stx_mask & STATX_BTIME) != 0 ? facts.stx_btime : facts.stx_ctime;
  return std::to_string(facts.stx_ino) + '@' + std::to_string(made.tv_sec) + '.' +
         std::to_string(made.tv_nsec);
}

bool is_restored_folder(const StateDir& state, const std::string& folder) {
  const Result<Secret> origin = state.read(folder + "/origin");
  return origin && origin->reveal() != identity_of_file(state.path() / folder / "anchor");
}

}  // namespace p2p
