#include "model/batch.hpp"

#include <algorithm>
#include <charconv>
#include <string>

namespace p2p {

std::size_t Batch::resolve(std::size_t total, std::size_t minimum) const noexcept {
  if (majority) return total / 2 + 1;
  if (!percent) return std::max<std::size_t>(number, minimum);
  return std::max((total * number + 99) / 100, minimum);
}

std::size_t Batch::limit(std::size_t total) const noexcept {
  return percent ? total * number / 100 : resolve(total);
}

Result<Batch> Batch::read(const Value& given, std::string_view member) {
  if (given.kind() == Value::Kind::integer && given.as_int() >= 0 && given.as_int() <= 1'000'000)
    return Batch{static_cast<std::uint32_t>(given.as_int())};
  const std::string_view text = given.is_string() ? std::string_view(given.as_string()) : std::string_view();
  std::uint32_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
  const std::string_view rest = text.substr(static_cast<std::size_t>(end - text.data()));
  if (text.empty() || error != std::errc() || (!rest.empty() && rest != "%") || (rest == "%" && count > 100))
    return fail(Errc::invalid_params, std::string(member) + ": expected a number or \"25%\"");
  return Batch{count, rest == "%"};
}

Value Batch::to_value() const {
  if (majority) return "majority";
  return percent ? Value(std::to_string(number) + '%') : Value(number);
}

}  // namespace p2p
