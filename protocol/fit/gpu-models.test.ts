import test from 'ava'
import { parseGpuRequest } from './gpu-grammar.ts'
import { gpuClass, isAmdClass, marketedGb } from './gpu-models.ts'

/** Products by the names of their drivers, what a user types for them, and their memory: reported MiB and marketed GB. */
const PRODUCTS: Record<string, Array<[product: string, typed: string, ...memory: Array<[mib: number, gb: number]>]>> = {
  'data-centre GPUs': [
    ['NVIDIA GB300', 'GB300', [284_208, 288], [256_703, 252]],
    ['NVIDIA GB200', 'GB200', [189_471, 186]],
    ['NVIDIA B300 SXM6 AC', 'B300', [275_040, 288]],
    ['NVIDIA B200', 'B200', [183_359, 180]],
    ['NVIDIA GH200 480GB', 'GH200', [97_871, 96]],
    ['NVIDIA GH200 144G HBM3e', 'GH200', [146_831, 144]],
    ['NVIDIA H200', 'H200', [143_771, 141]],
    ['NVIDIA H200 NVL', 'H200', [143_771, 141]],
    ['NVIDIA H100 80GB HBM3', 'H100', [81_559, 80]],
    ['NVIDIA H100 NVL', 'H100', [95_830, 94]],
    ['NVIDIA H20-3e', 'H20', [143_771, 141]],
    ['NVIDIA A100-SXM4-80GB', 'A100', [81_920, 80]],
    ['NVIDIA A800 40GB Active', 'A800', [40_960, 40]],
    ['NVIDIA A30', 'A30', [24_576, 24]],
    ['NVIDIA A10G', 'A10G', [23_028, 24]],
    ['NVIDIA A2', 'A2', [15_356, 16]],
    ['NVIDIA L40S', 'L40S', [46_068, 48]],
    ['NVIDIA L4', 'L4', [23_034, 24]],
    ['Tesla V100S-PCIE-32GB', 'V100S', [32_510, 32]],
    ['Tesla T4', 'T4', [15_360, 16]]
  ],
  'workstation GPUs': [
    ['NVIDIA RTX PRO 6000 Blackwell Server Edition', 'RTX PRO 6000', [97_887, 96]],
    ['NVIDIA RTX PRO 6000 Blackwell Workstation Edition', 'RTX PRO 6000', [97_887, 96]],
    ['NVIDIA RTX PRO 6000 Blackwell Max-Q Workstation Edition', 'RTX PRO 6000 Blackwell', [97_887, 96]],
    ['NVIDIA RTX PRO 5000 Blackwell', 'RTXPRO5000', [48_935, 48]],
    ['NVIDIA RTX PRO 4500 Blackwell', 'rtx pro 4500', [32_623, 32]],
    ['NVIDIA RTX PRO 4000 Blackwell', 'RTX PRO 4000', [24_467, 24]],
    ['NVIDIA RTX PRO 2000 Blackwell', 'RTX PRO 2000', [16_311, 16]],
    ['NVIDIA RTX 6000 Ada Generation', 'RTX 6000 Ada', [49_140, 48]],
    ['NVIDIA RTX 4000 SFF Ada Generation', 'RTX 4000 SFF Ada', [20_475, 20]],
    ['NVIDIA RTX A6000', 'A6000', [49_140, 48]],
    ['NVIDIA RTX A4000', 'RTX A4000', [16_376, 16]],
    ['Quadro RTX 8000', 'RTX8000', [49_152, 48]]
  ],
  'GPUs for players': [
    ['NVIDIA GeForce RTX 5090', 'RTX5090', [32_607, 32]],
    ['NVIDIA GeForce RTX 5090 D v2', 'RTX 5090', [24_463, 24]],
    ['NVIDIA GeForce RTX 5080', 'RTX 5080', [16_303, 16]],
    ['NVIDIA GeForce RTX 5070 Ti', 'RTX 5070 Ti', [16_303, 16]],
    ['NVIDIA GeForce RTX 5070', 'RTX5070', [12_227, 12]],
    ['NVIDIA GeForce RTX 5060 Ti', 'RTX5060Ti', [16_311, 16], [8151, 8]],
    ['NVIDIA GeForce RTX 5060', 'RTX5060', [8151, 8]],
    ['NVIDIA GeForce RTX 5050', 'RTX5050', [8151, 8]],
    ['NVIDIA GeForce RTX 5090 Laptop GPU', 'RTX 5090 Laptop', [24_463, 24]],
    ['NVIDIA GeForce RTX 4070 Ti SUPER', 'RTX 4070 Ti Super', [16_376, 16]],
    ['NVIDIA GeForce RTX 3060', 'RTX3060', [12_288, 12]]
  ],
  'chips that share the memory of the machine': [
    ['NVIDIA GB10', 'GB10', [124_610, 128], [122_548, 128]],
    ['NVIDIA Thor', 'Jetson Thor', [125_748, 128]]
  ],
  'AMD GPUs': [
    ['AMD Instinct MI355X', 'MI355X', [294_896, 288]],
    ['AMD Instinct MI325X', 'MI325X', [262_128, 256]],
    ['AMD Instinct MI300X', 'MI300X', [196_592, 192]],
    ['AMD Instinct MI210', 'Instinct MI210', [65_520, 64]],
    ['AMD Radeon AI PRO R9700', 'R9700', [32_624, 32]],
    ['AMD Radeon Pro W7900D', 'W7900D', [49_136, 48]],
    ['AMD Radeon RX 9070 XT', 'RX 9070 XT', [16_304, 16]],
    ['AMD Radeon RX 7900 XTX', 'RX7900XTX', [24_560, 24]],
    ['AMD Radeon 8060S Graphics', 'Radeon 8060S', [98_304, 96]]
  ]
}

for (const [group, products] of Object.entries(PRODUCTS))
  test(`a request finds ${group} by the name that users type, with the size of the box`, (t) => {
    for (const [product, typed, ...memory] of products) {
      t.deepEqual(parseGpuRequest(typed).models, [gpuClass(product)], product)
      t.is(gpuClass(gpuClass(product)), gpuClass(product), `${product}: the class of a class is itself`)
      t.is(isAmdClass(gpuClass(product)), group === 'AMD GPUs', product)
      for (const [mib, gb] of memory) t.is(marketedGb(product, mib), gb, `${product} with ${mib} MiB`)
    }
  })

test('GPUs of different speed stay apart', (t) => {
  const pairs = [
    ['NVIDIA GeForce RTX 5070', 'NVIDIA GeForce RTX 5070 Ti'],
    ['NVIDIA GeForce RTX 5090', 'NVIDIA GeForce RTX 5090 Laptop GPU'],
    ['NVIDIA RTX 6000 Ada Generation', 'NVIDIA RTX PRO 6000 Blackwell Server Edition'],
    ['NVIDIA H200', 'NVIDIA GH200 480GB'],
    ['NVIDIA L40', 'NVIDIA L40S'],
    ['NVIDIA T600', 'NVIDIA T600 Laptop GPU']
  ]
  for (const [one = '', other = ''] of pairs) t.not(gpuClass(one), gpuClass(other), `${one} and ${other}`)
})
