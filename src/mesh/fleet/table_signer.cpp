#include "fleet/table_signer.hpp"

#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {

Result<std::string> TableFormat::sign(const ClusterCa& ca, std::string_view text) const {
  const Result<std::string> signature = ca.sign(std::string(prefix).append(text));
  if (!signature) return fail(signature.error());
  return json::dump(Value{{"table", text}, {"signature", base64url(*signature)}});
}

Result<std::string> TableFormat::verify(std::string_view ca_certificate, std::string_view document) const {
  const Result<Value> parsed = json::parse(document, {.string = max_bytes});
  if (!parsed) return fail(Errc::invalid_params, std::string(name) + ": " + parsed.error().message());
  const Value &table = (*parsed)["table"], &signature = (*parsed)["signature"];
  const auto bytes = signature.is_string() ? from_base64url(signature.as_string()) : std::nullopt;
  if (!table.is_string() || !bytes)
    return fail(Errc::invalid_params,
                std::string(name) + ": the received copy lacks its data or its signature");
  if (auto verified = verify_ca_signature(ca_certificate, std::string(prefix) + table.as_string(), *bytes);
      !verified)
    return fail(std::move(verified.error()));
  return table.as_string();
}

bool TableFormat::is_unsigned(std::string_view document) const {
  const Result<Value> parsed = json::parse(document, {.string = max_bytes});
  return parsed && (*parsed)["table"].is_null();
}

}  // namespace p2p
