"""Records what the examples answer to random requests, and validates it against their OpenAPI."""
import datetime
import http.client
import json
import random
import ssl

import jsonschema

import bridge
from services import WithServers

FORMATS = jsonschema.FormatChecker(())
for name, (lowest, limit) in {"int32": (-2**31, 2**31), "int64": (-2**63, 2**63),
                              "uint64": (0, 2**64)}.items():
    FORMATS.checks(name)(lambda value, lowest=lowest, limit=limit:
                         not isinstance(value, int) or lowest <= value < limit)
for name, kind in (("date", datetime.date), ("date-time", datetime.datetime)):
    FORMATS.checks(name, ValueError)(lambda value, kind=kind:
                                     not isinstance(value, str) or kind.fromisoformat(value))


class OpenApi(WithServers):
    def open(self, path, body=None):
        connection = http.client.HTTPSConnection("127.0.0.1", self.api[1], context=self.tls)
        self.addCleanup(connection.close)
        connection.request("GET" if body is None else "POST", path,
                           None if body is None else json.dumps(body), {"Watch-Heartbeat": "50ms"})
        return connection.getresponse()

    def validate(self, value, schema):
        whole = schema | {"components": self.document["components"]}
        jsonschema.Draft202012Validator.check_schema(whole)
        jsonschema.Draft202012Validator(whole, format_checker=FORMATS).validate(value)

    def resolved(self, part):
        found = self.document
        for name in part.get("$ref", "#").split("/")[1:]:
            found = found[name]
        return found if "$ref" in part else part

    def draw(self, schema):
        schema, choice = self.resolved(schema), self.random.choice
        if alternatives := schema.get("anyOf", schema.get("oneOf")):
            return self.draw(choice(alternatives))
        match schema.get("type"), schema.get("format"):
            case "object", _ if "properties" in schema:
                return {name: self.draw(part) for name, part in schema["properties"].items()
                        if name in schema.get("required", ()) or self.random.random() < 0.8}
            case "object", _:
                return {"a": self.draw(schema["additionalProperties"])}
            case "array", _:
                return [self.draw(part) for part in schema.get("prefixItems", [schema["items"]])]
            case "string", "date" | "date-time" as form:
                return "2027-01-08" + ("T12:00:00Z" if form == "date-time" else "")
            case "string", _ if "contentEncoding" in schema:
                return "/w=="
            case "string", _:
                texts = ["1"] if "pattern" in schema else ["a", "app/a", ""]
                return choice(schema.get("enum", texts))
            case "integer", form:
                return choice([*range(1, 4), *self.numbers, *([2**64 - 1] * (form == "uint64"))])
        return choice({"number": [0.5], "boolean": [False, True]}.get(schema.get("type"), [None]))

    def check_method(self, path, operation):
        schema = operation["requestBody"]["content"]["application/json"]["schema"]
        request = self.draw(schema)
        self.validate(request, schema)
        with self.open(path, request) as response:
            answer = json.load(response)
        responses = operation["responses"]
        described = self.resolved(responses.get(str(response.status), responses["default"]))
        self.validate(answer, described["content"]["application/json"]["schema"])
        for header in ("Outcome", "Write-Position", "Watch-Position"):
            self.assertTrue(header not in response.headers or header in described["headers"])
        if isinstance(answer, dict) and isinstance(answer.get("token"), int):
            self.numbers = [answer["token"]] * 3
        return response.status == 200

    def check(self, name, *flags):
        self.begin(name, 1, flags)
        self.random, self.numbers = random.Random(1), []
        self.tls = ssl.create_default_context(cafile=self.folder / "ca.crt")
        self.tls.load_cert_chain(self.folder / "db/tls.crt", self.folder / "db/tls.key")
        self.document = json.load(self.open("/openapi.json"))
        paths = dict(self.document["paths"])
        events = paths.pop("/events", None)
        stream = events and self.open("/events")
        answered = {path for _ in range(25) for path, operations in paths.items()
                    if self.check_method(path, operations["post"])}
        self.assertEqual(answered, set(paths))
        if events:
            self.cluster.stop(1)
            data = [json.loads(line[5:]) for line in stream if line.startswith(b"data:")]
            self.assertTrue(data[0] == {} and any(data))
            for each in data:
                self.validate(each, events["get"]["responses"]["200"]["content"]
                              ["text/event-stream"]["schema"])

    def test_examples(self):
        for words in ("jobs", "sqlite_jobs", "bank", "tickets", "outbox", "template_counter",
                      "coracle", "feature_flags --tokens unused"):
            with self.subTest(words):
                self.check(*words.split())

    def test_extreme_values_units_and_own_codes(self):
        self.check("tally")
        self.start(1)
        self.await_ready(1)
        echo = self.document["components"]["schemas"]["Echo"]
        self.validate(json.load(self.open("/echo", {})), echo)
        self.assertEqual([echo["properties"][name]["x-unit"] for name in ("span", "date")],
                         ["milliseconds", "seconds"])
        self.assertIn('"enum": ["no_writer"]',
                      json.dumps(self.document["paths"]["/add"]["post"]["responses"]["503"]))
        self.assertRaises(jsonschema.ValidationError, self.validate, 2**63, {"format": "int64"})


if __name__ == "__main__":
    bridge.main()
