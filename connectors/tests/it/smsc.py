"""A test SMSC (SMPP 3.4). Prints each message as a line of JSON, and rejects the recipient 0.

SMPP sets no rate, so it has the default of Vonage's accounts.
"""

import asyncio
import json
import sys
import time

import smpp34

from harness.wait import simulate_latency

PER_SECOND = 30


async def main(port: int) -> None:
    server = smpp34.Server("127.0.0.1", port)
    await server.start()
    recent = []
    while True:
        event = await server.next()
        if not isinstance(event, smpp34.SubmitSmEvent):
            continue
        await asyncio.to_thread(simulate_latency)
        now = time.monotonic()
        recent = [at for at in recent if at > now - 1]
        if len(recent) >= PER_SECOND:
            event.reject(smpp34.ESME_RTHROTTLED)
            continue
        recent.append(now)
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
