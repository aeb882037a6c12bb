"""A test SMSC (SMPP 3.4). Prints each message as a line of JSON, and rejects the recipient 0."""

import asyncio
import json
import sys

import smpp34


async def main(port: int) -> None:
    server = smpp34.Server("127.0.0.1", port)
    await server.start()
    while True:
        event = await server.next()
        if not isinstance(event, smpp34.SubmitSmEvent):
            continue
        text = event.short_message
        # Parts of a long message begin with a header (3GPP TS 23.040, section 9.2.3.24).
        header = text[: text[0] + 1] if event.esm_class & 0x40 else b""
        # SMPP 3.4, section 5.2.19.
        encoding = {3: "latin-1", 8: "utf-16-be"}[event.data_coding]
        fields = {
            "from": event.source_addr,
            "to": event.destination_addr,
            "esm_class": event.esm_class,
            "data_coding": event.data_coding,
            "header": header.hex(),
            "bytes": len(text),
            "text": text[len(header) :].decode(encoding),
        }
        print(json.dumps(fields), flush=True)
        if event.destination_addr == "0":
            event.reject(smpp34.ESME_RINVDSTADR)
        else:
            event.accept("1")


asyncio.run(main(int(sys.argv[1])))
