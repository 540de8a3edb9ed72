#include "inventory/signed_labels.hpp"

#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::int64_t max_label_serial = std::int64_t{1} << 53;
constexpr std::size_t max_label_signature = 1024;  // characters; one of P-256 has 96

/// No part can contain a line end, and no key an equals sign, so different labels give different texts.
std::string label_statement(const SignedLabels& labels, std::string_view cluster_id,
                            std::string_view machine) {
  std::string text =
      fmt::format("p2p labels 1\n{}\n{}\n{}\n{}\n", cluster_id, machine, labels.epoch, labels.serial);
  for (const auto& [key, value] : labels.values) text += fmt::format("{}={}\n", key, value);
  return text;
}

}  // namespace

Result<void> SignedLabels::sign(const ClusterCa& ca, std::string_view cluster_id, std::string_view machine) {
  const Result<std::string> bytes = ca.sign(label_statement(*this, cluster_id, machine));
  if (!bytes) return fail(bytes.error());
  signature = base64url(*bytes);
  return {};
}

bool SignedLabels::is_signed_by(std::string_view ca_certificate, std::string_view cluster_id,
                                std::string_view machine) const {
  const auto bytes = from_base64url(signature);
  return !signature.empty() && bytes &&
         verify_ca_signature(ca_certificate, label_statement(*this, cluster_id, machine), *bytes).has_value();
}

Value SignedLabels::document() const {
  return {{"values", labels_value(values)},
          {"serial", static_cast<std::int64_t>(serial)},
          {"epoch", std::to_string(epoch)},  // it may use all 64 bits
          {"signature", signature}};
}

Result<SignedLabels> SignedLabels::read(const Value& document) {
  if (document.is_null()) return SignedLabels();
  const auto damaged = [] { return fail(Errc::invalid_params, "inventory: 'labels' is invalid"); };
  const Value &number = document["serial"], &epoch_text = document["epoch"], &mark = document["signature"];
  if (number.kind() != Value::Kind::integer || number.as_int() < 1 || number.as_int() > max_label_serial ||
      !epoch_text.is_string() || !mark.is_string() || mark.as_string().size() > max_label_signature)
    return damaged();
  Result<Labels> pairs = read_labels(document["values"]);
  if (!pairs) return damaged();
  SignedLabels labels{.values = *std::move(pairs),
                      .serial = static_cast<std::uint64_t>(number.as_int()),
                      .signature = mark.as_string()};
  const std::string& digits = epoch_text.as_string();
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), labels.epoch);
  if (error != std::errc() || end != digits.data() + digits.size()) return damaged();
  return labels;
}

}  // namespace p2p
